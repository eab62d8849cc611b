package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/httptool"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
)

const (
	// startWait is how long an empty list of tools waits for pools that start.
	startWait = 30 * time.Second
	// headerStarting names the pools whose tools a list lacks.
	headerStarting = "Snakepit-Starting"
)

type object = map[string]any

// endpoints lists the tools that HTTP offers to the principal of ctx.
func (a API) endpoints(ctx context.Context) []httptool.Endpoint {
	isHidden := func(t driver.OfferedTool) bool {
		return !access.Of(ctx).Sees(t) || !httptool.ToolOf(t.Tool).IsOffered()
	}
	return endpointsOf(slices.DeleteFunc(a.Engine.Tools(""), isHidden))
}

func endpointsOf(all []driver.OfferedTool) (endpoints []httptool.Endpoint) {
	for i, t := range all {
		endpoints = append(endpoints, httptool.Endpoint{Tool: httptool.ToolOf(t.Tool), Path: pathOf(all, i), Pool: t.Pool})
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

// listed returns the endpoints for a list, and names the pools that it lacks in a header. A list that would
// be empty waits for those pools first, so that a script can start a host and ask at once.
func (a API) listed(w http.ResponseWriter, r *http.Request) []httptool.Endpoint {
	ctx, cancel := context.WithTimeout(r.Context(), startWait)
	defer cancel()
	starting := a.StartingPools(ctx)
	if len(starting) > 0 && len(a.endpoints(ctx)) == 0 {
		for _, pool := range starting {
			_ = a.Engine.ReadyPool(ctx, pool, 1) // A pool that can't start has no tools.
		}
		starting = a.StartingPools(ctx)
	}
	if len(starting) > 0 {
		w.Header().Set(headerStarting, strings.Join(starting, ", "))
	}
	return a.endpoints(ctx)
}

func (a API) listTools(w http.ResponseWriter, r *http.Request) error {
	list := []object{}
	for _, e := range a.listed(w, r) {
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
	text, err := json.Marshal(httptool.OpenAPI(a.listed(w, r), a.Version, arrival.Base(r)))
	if err == nil {
		web.WriteCached(w, r, typeJSON, text)
	}
	return err
}
