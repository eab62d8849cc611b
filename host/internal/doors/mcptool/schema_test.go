package mcptool_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

func inputOf(t *testing.T, schema string) string {
	t.Helper()
	text, err := json.Marshal(mcptool.InputSchema(driver.Tool{InputSchema: schema}))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEveryArrayHasItemsAndEveryEnumAType(t *testing.T) {
	t.Parallel()
	const pair = `[{"type":"integer"},{"type":"string"}]`
	for _, c := range [][2]string{
		{`{"type":"array"}`, `{"items":{"description":"any value"},"type":"array"}`},
		{`{"type":["object","array"],"items":{}}`, `{"items":{"description":"any value"},"type":["object","array"]}`},
		{`{"type":"array","items":false,"prefixItems":` + pair + `}`, `{"items":{"anyOf":` + pair + `},"maxItems":2,"prefixItems":` + pair + `,"type":"array"}`},
		{`{"enum":["a","b"]}`, `{"enum":["a","b"],"type":"string"}`},
		{`{"const":1.5}`, `{"const":1.5,"type":"number"}`},
		{`{"enum":[1,"a"]}`, `{"anyOf":[{"enum":[1],"type":"integer"},{"enum":["a"],"type":"string"}]}`},
		{`{"$ref":"#/$defs/Size","title":"own"}`, `{"enum":[1],"title":"own","type":"integer"}`},
		{`{"default":{"type":"array"}}`, `{"default":{"type":"array"}}`},
	} {
		got := inputOf(t, `{"x-snakepit":{},"$defs":{"Size":{"enum":[1],"title":"Size"}},"properties":{"a":`+c[0]+`}}`)
		if want := `{"properties":{"a":` + c[1] + `},"type":"object"}`; got != want {
			t.Errorf("%s became %s", c[0], got)
		}
	}
}

func TestRecursiveAndExplodingTypesKeepTheirReferences(t *testing.T) {
	t.Parallel()
	doubling := []string{`"60":{}`}
	for n := range 60 {
		doubling = append(doubling, fmt.Sprintf(`"%d":{"anyOf":[{"$ref":"#/$defs/%d"},{"$ref":"#/$defs/%[2]d"}]}`, n, n+1))
	}
	for _, definitions := range []string{`"0":{"items":{"$ref":"#/$defs/0"}}`, strings.Join(doubling, ",")} {
		schema := `{"$defs":{` + definitions + `},"properties":{"a":{"$ref":"#/$defs/0"}},"type":"object"}`
		if got := inputOf(t, schema); len(got) != len(schema) {
			t.Errorf("%s became %.2000s", schema, got)
		}
	}
}
