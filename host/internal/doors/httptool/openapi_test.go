package httptool_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/doors/httptool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

type document struct {
	Paths map[string]struct {
		Post struct {
			RequestBody struct {
				Required bool
				Content  map[string]struct{ Schema map[string]any }
			}
		}
	}
	Components struct{ Schemas map[string]any }
}

func describe(t *testing.T, tools ...driver.Tool) (doc document) {
	t.Helper()
	var endpoints []httptool.Endpoint
	for _, tool := range tools {
		endpoints = append(endpoints, httptool.Endpoint{Tool: httptool.ToolOf(tool), Path: "/v1/tools/" + tool.Name})
	}
	text, err := json.Marshal(httptool.OpenAPI(endpoints, "1", ""))
	if err == nil {
		err = json.Unmarshal(text, &doc)
	}
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

// definition writes the $defs of a schema that has one class, whose fields are texts.
func definition(class string, fields ...string) string {
	var properties []string
	for _, name := range fields {
		properties = append(properties, fmt.Sprintf(`%q:{"type":"string"}`, name))
	}
	return fmt.Sprintf(`"$defs":{%q:{"type":"object","properties":{%s}}}`, class, strings.Join(properties, ","))
}

func takes(class string, fields ...string) driver.Tool {
	schema := fmt.Sprintf(`{"type":"object","properties":{"x":{"$ref":"#/$defs/%s"}},%s}`, class, definition(class, fields...))
	return driver.Tool{Name: "take", InputSchema: schema}
}

func gives(class string, fields ...string) driver.Tool {
	schema := fmt.Sprintf(`{"type":"array","items":{"$ref":"#/$defs/%s"},%s}`, class, definition(class, fields...))
	return driver.Tool{Name: "give", OutputSchema: schema}
}

func TestClassesOfOneNameAreToldApart(t *testing.T) {
	t.Parallel()
	for want, tools := range map[string][]driver.Tool{
		"NamedFile take.NamedFile": {takes("NamedFile", "path"), gives("File", "$file", "content")},
		"NamedFile give.Namedfile": {takes("File", "$file", "content"), gives("Namedfile", "path")},
		"NamedFile":                {takes("NamedFile", "path")},
		"take.Problem":             {takes("Problem", "question")},
		"give.Job take.Job":        {takes("Job", "salary"), gives("Job", "state")},
		"User-Input User-Output":   {takes("User", "name"), gives("User", "name", "id")},
	} {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(describe(t, tools...).Components.Schemas)), func(name string) bool {
			return slices.Contains([]string{"Problem", "SnakepitJob", "SnakepitPriority", "take.body", "take.form"}, name)
		})
		if got := strings.Join(names, " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestClassHasOneNameIfOnlyItsArgumentRefusesFurtherKeys(t *testing.T) {
	t.Parallel()
	take := takes("User", "name")
	take.InputSchema = strings.Replace(take.InputSchema, `"User":{`, `"User":{"additionalProperties":false,`, 1)
	schemas := describe(t, take, gives("User", "name")).Components.Schemas
	if got := fmt.Sprint(schemas["User"]); !strings.Contains(got, "additionalProperties:false") {
		t.Errorf("User is %s, among %v", got, slices.Collect(maps.Keys(schemas)))
	}
}

func TestOptionalBodyTakesNullAndIsNoUnion(t *testing.T) {
	t.Parallel()
	body := describe(t, takes("User", "name")).Paths["/v1/tools/take"].Post.RequestBody
	schema := body.Content["application/json"].Schema
	if body.Required || schema["anyOf"] != nil || schema["type"] != nil || fmt.Sprint(schema["allOf"]) != "[map[type:[object null]]]" {
		t.Errorf("got %+v", body)
	}
}

func TestFormHasNoNullWhereATextStaysAText(t *testing.T) {
	t.Parallel()
	doc := describe(t, driver.Tool{Name: "take", InputSchema: `{"type":"object","properties":{"data":{"type":"string","contentEncoding":"base64"},
		"note":{"anyOf":[{"type":"string"},{"type":"null"}],"default":null},"n":{"anyOf":[{"type":"integer"},{"type":"null"}]}}}`})
	form, body := fmt.Sprint(doc.Components.Schemas["take.form"]), fmt.Sprint(doc.Components.Schemas["take.body"])
	if !strings.Contains(form, "note:map[anyOf:[map[type:string]]]") || strings.Count(form, "type:null") != 1 || strings.Count(body, "type:null") != 2 {
		t.Errorf("the form is %s, and the body %s", form, body)
	}
}
