package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/arrival"
	"github.com/snakepit-go/snakepit/host/internal/openapi"
	"github.com/snakepit-go/snakepit/host/internal/upload"
	"github.com/snakepit-go/snakepit/host/jsontool"
	"github.com/snakepit-go/snakepit/host/web"
)

// startWait is how long a list of tools waits for pools that start.
const startWait = 30 * time.Second

type object = map[string]any

// endpoints lists the tools that HTTP offers to the principal of ctx.
func (a API) endpoints(ctx context.Context) []openapi.Endpoint {
	isHidden := func(t driver.OfferedTool) bool { return !access.Of(ctx).Sees(t) || !upload.ToolOf(t.Tool).IsOffered() }
	return endpointsOf(slices.DeleteFunc(a.Engine.Tools(""), isHidden))
}

func endpointsOf(all []driver.OfferedTool) (endpoints []openapi.Endpoint) {
	for i, t := range all {
		endpoints = append(endpoints, openapi.Endpoint{Tool: upload.ToolOf(t.Tool), Path: pathOf(all, i), Pool: t.Pool})
	}
	return endpoints
}

// pathOf returns the path at which all[i] is called. The path names the pool if another tool has the
// same name. all is sorted by name, so such a tool is a neighbour.
func pathOf(all []driver.OfferedTool, i int) string {
	t := all[i]
	sameBefore := i > 0 && all[i-1].Name == t.Name
	sameAfter := i+1 < len(all) && all[i+1].Name == t.Name
	if (sameBefore || sameAfter) && t.Pool != "" {
		return "/v1/pools/" + t.Pool + "/tools/" + t.Name
	}
	return "/v1/tools/" + t.Name
}

// awaitTools keeps a list from lacking the tools of a pool that starts. It fails with pool_starting.
func (a API) awaitTools(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	for _, pool := range a.StartingPools(ctx) {
		err := a.Engine.ReadyPool(ctx, pool, 1)
		if err != nil && ctx.Err() != nil { // A pool that can't start has no tools.
			return access.Of(ctx).Redact(err)
		}
	}
	return nil
}

func (a API) listTools(w http.ResponseWriter, r *http.Request) error {
	if err := a.awaitTools(r.Context()); err != nil {
		return err
	}
	list := []object{}
	for _, e := range a.endpoints(r.Context()) {
		t := e.Tool.Tool
		var input any = jsontool.Input(t)
		if e.Pool != "" && t.InputSchema != "" {
			input = json.RawMessage(t.InputSchema) // it was checked, and has the parameters in their order
		}
		list = append(list, object{
			"name": t.Name, "pool": e.Pool, "path": e.Path, "description": t.Description, "stream": t.Stream, "idempotent": t.Idempotent,
			"title": e.Title, "read_only": e.ReadOnly, "input_stream": t.InputStream, "input_schema": input, "output_schema": jsontool.Output(t),
		})
	}
	return web.WriteJSON(w, object{"tools": list})
}

func (a API) openAPI(w http.ResponseWriter, r *http.Request) error {
	if err := a.awaitTools(r.Context()); err != nil {
		return err
	}
	text, err := json.Marshal(openapi.Document(a.endpoints(r.Context()), a.Version, arrival.Base(r)))
	if err == nil {
		web.WriteCached(w, r, typeJSON, text)
	}
	return err
}
