package mcptool_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/values"
)

func TestModelGetsNoBase64AndNoChartAsText(t *testing.T) {
	t.Parallel()
	picture := append([]byte("\x89PNG\r\n\x1a\n"), bytes.Repeat([]byte{0xff}, 300)...)
	blob, unknownExtension := picture[8:108], msgpack.RawMessage(append([]byte{0xc7, 100, 99}, picture[8:108]...))
	cell := interpreter.Result{Value: "7", Images: []values.File{{Name: "a.png", Content: picture}}, Outputs: []interpreter.Output{
		{Bundle: map[string]string{"application/vnd.plotly.v1+json": "traces"}},
		{Bundle: map[string]string{"text/markdown": "![a](data:image/png;base64," + base64.StdEncoding.EncodeToString(picture) + ")"}},
	}}
	const withFile, withBytes = `{"type":"array","items":{"properties":{"$file":{}}}}`, `{"properties":{"a":{"type":"string","contentEncoding":"base64","maxLength":4}}}`
	for name, c := range map[string]struct {
		schema       string
		result       any
		isStructured bool
	}{
		"a cell":                   {withBundles, cell, false},
		"a declared file":          {withFile, []any{values.File{Name: "a.png", Content: picture}}, false},
		"a picture without a hint": {"", map[string]any{"a": picture}, false},
		"declared bytes":           {withBytes, map[string]any{"a": blob}, true},
		"a value without JSON":     {`{"type":"array"}`, []any{unknownExtension, picture}, true},
	} {
		tool := driver.Tool{Name: "t", OutputSchema: c.schema}
		payload := encoded(t, c.result)
		if name == "a value without JSON" {
			payload, _ = msgpack.Marshal(c.result)
		}
		got, err := mcptool.CompactResult(tool, payload)
		if err != nil {
			t.Fatal(name, err)
		}
		schema := mcptool.CompactOutputSchema(tool)
		if described, _ := json.Marshal(schema); (got.StructuredContent != nil) != c.isStructured || (schema != nil) != c.isStructured || bytes.Contains(described, []byte("maxLength")) {
			t.Errorf("%s has the structured content %v, and the schema %s", name, got.StructuredContent, described)
		}
		structured, _ := json.Marshal(got.StructuredContent)
		read, attached := string(structured), 0
		for _, block := range got.Content {
			if text, isText := block.(*mcp.TextContent); isText {
				read += text.Text
			} else {
				attached++
			}
		}
		if strings.Contains(read, "////") || strings.Contains(read, "traces") || attached == 0 {
			t.Errorf("of %s the model reads %s, beside %d other blocks", name, read, attached)
		}
	}
}

func TestPlainResultKeepsItsStructuredContentAndItsHash(t *testing.T) {
	t.Parallel()
	got, err := mcptool.CompactResult(driver.Tool{Name: "t"}, encoded(t, map[string]any{"hash": []byte{1, 2, 3}}))
	if structured, _ := json.Marshal(got.StructuredContent); err != nil || string(structured) != `{"result":{"hash":"AQID"}}` {
		t.Errorf("got %s, %v", structured, err)
	}
}

func TestJSONOfAWorkerIsTextAndStructuredContent(t *testing.T) {
	t.Parallel()
	written := values.Ext{Code: 23, Data: []byte(`{"id":7}`)}
	for want, result := range map[string]any{`{"id":7}`: written, `[{"id":7},1]`: []any{written, 1}} {
		got, err := mcptool.CompactResult(driver.Tool{Name: "t"}, encoded(t, result))
		if err != nil {
			t.Fatal(err)
		}
		structured, _ := json.Marshal(got.StructuredContent)
		if text := summary(got.Content...); text != want || string(structured) != `{"result":`+want+`}` {
			t.Errorf("got %s and %s, want %s", text, structured, want)
		}
	}
}

func TestMalformedJSONOfAWorkerReachesNoMessage(t *testing.T) {
	t.Parallel()
	written := values.Ext{Code: 23, Data: []byte(`1},"isError":{"a":1`)}
	for _, result := range []any{written, []any{written}, values.Ext{Code: 23}} {
		if got, err := mcptool.CompactResult(driver.Tool{Name: "t"}, encoded(t, result)); err == nil {
			t.Errorf("got %s", summary(got.Content...))
		}
	}
}
