package mcptool_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestTextWithJSONIsReadOnlyWhereTheParameterTakesNoText(t *testing.T) {
	t.Parallel()
	const definitions = `"$defs":{"Tree":{"type":"object"},"Name":{"type":"string"},"Loop":{"anyOf":[{"$ref":"#/$defs/Loop"},{"type":"array"}]}}`
	for _, c := range []struct{ schema, given, want string }{
		{`{"type":"array"}`, `" [9007199254740993] "`, `{"a":[9007199254740993]}`},
		{`{"anyOf":[{"$ref":"#/$defs/Tree"},{"type":"null"}]}`, `"{\"b\": \"[]\"}"`, `{"a":{"b":"[]"}}`},
		{`{"oneOf":[{"$ref":"#/$defs/Loop"}]}`, `"[]"`, `{"a":[]}`},
		{`{"type":"array"}`, `"[1"`, ``},
		{`{"type":"array"}`, `""`, ``},
		{`{"type":"array"}`, `null`, ``},
		{`{"type":"integer"}`, `"1"`, ``},
		{`{"type":["array","string"]}`, `"[]"`, ``},
		{`{"anyOf":[{"type":"array"},{"$ref":"#/$defs/Name"}]}`, `"[]"`, ``},
		{`{}`, `"[]"`, ``},
		{`true`, `"[]"`, ``},
	} {
		tool := driver.Tool{InputSchema: `{"properties":{"a":` + c.schema + `},` + definitions + `}`}
		if got := mcptool.WithoutJSONTexts(tool, []byte(`{"a":`+c.given+`}`)); string(got) != c.want {
			t.Errorf("%s for %s gives %s", c.given, c.schema, got)
		}
	}
}
