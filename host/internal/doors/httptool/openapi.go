package httptool

import (
	"cmp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/jsontool"
)

type object = map[string]any

const (
	typeEvents = "text/event-stream"
	typeLines  = "application/x-ndjson"
	typeBytes  = "application/octet-stream"
	typeForm   = "multipart/form-data"
)

// Endpoint is a tool at its path.
type Endpoint struct {
	*Tool

	Path, Pool string
}

// tool is an endpoint with its schemas, whose classes are components.
type tool struct {
	Endpoint

	id            string
	input, output object
	results       resultKinds
}

// OpenAPI describes the endpoints, and the routes for jobs and for copies of sessions. server may be empty.
func OpenAPI(endpoints []Endpoint, version, server string) map[string]any {
	var classes classes
	var tools []tool
	ids := map[string]bool{}
	for _, e := range endpoints {
		t := tool{Endpoint: e, id: e.Name, results: kindsOf(jsontool.Output(e.Tool.Tool))}
		if strings.HasPrefix(e.Path, "/v1/pools/") {
			t.id = e.Pool + "." + t.id
		}
		t.input = classes.collect(t, asArgument, jsontool.Input(e.Tool.Tool))
		t.output = classes.collect(t, asResult, jsontool.Output(e.Tool.Tool))
		tools, ids[t.id] = append(tools, t), true
	}
	paths, schemas := ownPaths(), ownSchemas()
	classes.nameInto(schemas, tools)
	for _, t := range tools {
		methods := object{"post": t.post(schemas)}
		if t.TakesGet() {
			methods["get"] = t.get(ids)
		}
		paths[t.Path] = methods
	}
	return object{
		"openapi": "3.1.0", "info": object{"title": "Snakepit", "version": version, "description": "The tools of this host."},
		"servers": []object{{"url": cmp.Or(server, "/")}}, "paths": paths, "security": []object{{"token": []string{}}},
		"components": object{"schemas": schemas, "securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}}},
	}
}

func (t tool) post(schemas object) object {
	if t.InputStream != "" {
		return t.operation(t.id, t.query(), t.streamBody(schemas))
	}
	return t.operation(t.id, idHeaders(), t.argumentsBody(schemas))
}

func (t tool) get(takenIDs map[string]bool) object {
	id := t.id + ".get"
	for takenIDs[id] || takenIDs[strings.ReplaceAll(id, ".", "_")] {
		id += ".query"
	}
	return t.operation(id, t.query(), nil)
}

// operation describes one way to call the tool. body may be nil.
func (t tool) operation(id string, parameters []object, body object) object {
	summary, description := jsontool.Summary(t.Tool.Tool)
	if t.Title != "" {
		summary, description = t.Title, strings.TrimSpace(t.Description)
	}
	responses := object{"200": t.result(), "default": problemResponse()}
	op := object{
		"operationId": id, "tags": []string{cmp.Or(t.Pool, "host")}, "summary": summary, "description": description,
		"parameters": slices.Concat(callHeaders(), parameters, t.results.headers()), "responses": responses,
	}
	if body != nil {
		op["requestBody"] = body
	}
	if body != nil && t.InputStream == "" {
		responses["202"] = jobResponse("With Prefer: respond-async, the job.")
	}
	return op
}

func refTo(name string) object { return object{"$ref": "#/components/schemas/" + name} }

func binary() object { return object{"type": "string", "format": "binary"} }
