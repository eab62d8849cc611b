package httpapi_test

import (
	"net/http"
	"regexp"
	"testing"
)

type document struct {
	OpenAPI    string
	Info       struct{ Version string }
	Paths      map[string]struct{ Post operation }
	Components struct{ Schemas map[string]any }
}

type operation struct {
	OperationID, Summary, Description string
	Responses                         map[string]struct{ Content map[string]any }
}

func TestDocumentDescribesEachToolWithItsKindsOfAnswer(t *testing.T) {
	t.Parallel()
	doc := decode[document](t, openDoor(t, newHost(t, "ml"), shop()).send("shop", "GET /openapi.json", "").body)
	if doc.OpenAPI != "3.1.0" || doc.Info.Version != "1.2.3" {
		t.Errorf("OpenAPI %s of version %s", doc.OpenAPI, doc.Info.Version)
	}
	if op := doc.Paths["/v1/tools/grow"].Post; op.OperationID != "grow" || op.Summary != "Grows." || op.Description != "A tree." {
		t.Errorf("got %+v", op)
	}
	for tool, mediaType := range map[string]string{"echo": "application/json", "count": "text/event-stream", "draw": "application/octet-stream"} {
		responses := doc.Paths["/v1/tools/"+tool].Post.Responses
		if responses["200"].Content[mediaType] == nil || responses["default"].Content["application/problem+json"] == nil {
			t.Errorf("%s answers with %v", tool, responses)
		}
	}
	if _, listed := doc.Paths["/v1/tools/total"]; !listed {
		t.Error("it lacks a tool that takes chunks")
	}
}

func TestEveryReferenceOfTheDocumentLeadsToAComponent(t *testing.T) {
	t.Parallel()
	text := openDoor(t, newHost(t, "ml"), shop()).send("shop", "GET /openapi.json", "").body
	schemas := decode[document](t, text).Components.Schemas
	validReference := regexp.MustCompile(`^#/components/schemas/([\w.-]+)$`)
	referenced := map[string]bool{}
	for _, reference := range regexp.MustCompile(`"\$ref":"(.*?)"`).FindAllStringSubmatch(text, -1) {
		referenced[reference[1]] = true
		if name := validReference.FindStringSubmatch(reference[1]); name == nil || schemas[name[1]] == nil {
			t.Errorf("%s leads nowhere", reference[1])
		}
	}
	if len(referenced) != len(schemas) {
		t.Errorf("of %d components, only these are used: %v", len(schemas), referenced)
	}
}

func TestToolsOfOneNameHavePathsAndIDsWithTheirPools(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "a", "b"), shop())
	paths := decode[document](t, d.send("shop", "GET /openapi.json", "").body).Paths
	for _, pool := range []string{"a", "b"} {
		path := "/v1/pools/" + pool + "/tools/record"
		if id := paths[path].Post.OperationID; id != pool+".record" {
			t.Errorf("%s has the id %q", path, id)
		}
		d.send("shop", "POST "+path, "").want(t, `"`+pool+`"`+"\n")
	}
}

func TestUnchangedDocumentIsNotSentAgain(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	tag := d.send("shop", "GET /openapi.json", "").header.Get("ETag")
	if got := d.send("shop", "GET /openapi.json", "", "If-None-Match", tag); got.status != http.StatusNotModified {
		t.Errorf("got %d", got.status)
	}
}
