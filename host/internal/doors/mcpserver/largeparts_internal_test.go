package mcpserver

import (
	"bytes"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
)

func resultWithLargeParts() *mcp.CallToolResult {
	text := strings.Repeat("a \"quoted\" <line>\u2028\\\n", 300)
	data := bytes.Repeat([]byte{0, 0xfb, 0xff}, minLargePart)
	return &mcp.CallToolResult{
		Content: []mcp.Content{
			&mcp.TextContent{Text: text},
			&mcp.TextContent{Text: `a small "text"`},
			&mcp.ImageContent{Data: data, MIMEType: "image/png"},
			&mcp.AudioContent{Data: data, MIMEType: "audio/wav"},
			&mcp.EmbeddedResource{Resource: &mcp.ResourceContents{URI: "a:1", Text: text}},
			&mcp.EmbeddedResource{Resource: &mcp.ResourceContents{URI: "a:2", Blob: data}},
		},
		StructuredContent: map[string]json.RawMessage{"result": []byte(`["` + strings.Repeat("<\u2028", minLargePart) + `"]`), "small": []byte("1")},
	}
}

func TestLargePartsGoPastTheSDKAndArriveAsItWouldWriteThem(t *testing.T) {
	sent := httptest.NewRecorder()
	l := &largeParts{ResponseWriter: sent}
	first, second := resultWithLargeParts(), resultWithLargeParts()
	l.markAll(first)
	l.markAll(second)
	for _, result := range []*mcp.CallToolResult{second, first} {
		marked := encode(result)
		if n, err := l.Write(marked); n != len(marked) || err != nil || n >= minLargePart {
			t.Fatalf("wrote %d of %d bytes: %v", n, len(marked), err)
		}
	}
	if want := bytes.Repeat(encode(resultWithLargeParts()), 2); !bytes.Equal(sent.Body.Bytes(), want) {
		t.Errorf("sent %d bytes, which differ from the SDK's %d", sent.Body.Len(), len(want))
	}
	if len(l.parts) > 0 {
		t.Errorf("%d parts are still held", len(l.parts))
	}
}

func TestOnlyLargeAndWellFormedArgumentsOfACallGoPastTheSDK(t *testing.T) {
	large := `{"text": "` + strings.Repeat(`\"}`, minLargePart) + `"}`
	for _, c := range []struct {
		method, arguments string
		isMarked          bool
	}{
		{"tools/call", large, true},
		{"tools/call", `{"text": "small"}`, false},
		{"tools/call", strings.Replace(large, ":", "", 1), false},
		{"tools/call", strings.Repeat("[", 1<<20) + strings.Repeat("]", 1<<20), false},
		{"tools/call", `[{"arguments": {}}, ` + large + `]`, true},
		{"prompts/get", large, false},
	} {
		sent := `{"params": {"_meta": {"arguments": 1}, "arguments": ` + c.arguments + ` }, "method": "` + c.method + `"}`
		w, _, body := withLargeParts(nil, httptest.NewRequestWithContext(t.Context(), "POST", "/", nil), []byte(sent))
		if isMarked := len(body) < len(sent); isMarked != c.isMarked {
			t.Errorf("%s with %.20s: marked is %t", c.method, c.arguments, isMarked)
		}
		if l, _ := w.(*largeParts); string(l.fill(body)) != sent {
			t.Errorf("%s with %.20s isn't restored", c.method, c.arguments)
		}
	}
}

func FuzzMarkedArgumentsAreWhatADecoderFinds(f *testing.F) {
	for _, params := range []string{`{"arguments": {"a": [1, "}"]} }`, `{"a": "arguments", "arguments" : 1}`, `["arguments", {}]`, `{"arguments": [}}`, `{"arguments"`} {
		f.Add(`{"id": {"params": 1}, "params": ` + params + `, "method": "tools/call"}`)
	}
	f.Fuzz(func(t *testing.T, message string) {
		arguments, at := argumentsOfCall([]byte(message))
		if arguments == nil {
			return
		}
		marked := message[:at] + `"mark"` + message[at+len(arguments):]
		if message[at:at+len(arguments)] != string(arguments) || (json.Valid([]byte(message)) && !json.Valid([]byte(marked))) {
			t.Fatalf("%s at %d", arguments, at)
		}
		var decoded struct{ Params struct{ Arguments any } }
		isPlain := strings.Count(strings.ToLower(message), "arguments") == 1 && strings.Count(strings.ToLower(message), "params") == 1 && !strings.Contains(message, `\`)
		if isPlain && json.Unmarshal([]byte(marked), &decoded) == nil && decoded.Params.Arguments != "mark" {
			t.Fatalf("%s has the arguments %v", marked, decoded.Params.Arguments)
		}
	})
}
