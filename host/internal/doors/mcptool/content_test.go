package mcptool_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

func encoded(tb testing.TB, value any) []byte {
	tb.Helper()
	payload, err := values.Encode(value)
	if err != nil {
		tb.Fatal(err)
	}
	return payload
}

func summary(blocks ...mcp.Content) string {
	var parts []string
	for _, block := range blocks {
		switch b := block.(type) {
		case *mcp.TextContent:
			parts = append(parts, b.Text)
		case *mcp.ImageContent:
			parts = append(parts, b.MIMEType)
		case *mcp.AudioContent:
			parts = append(parts, b.MIMEType)
		case *mcp.EmbeddedResource:
			parts = append(parts, b.Resource.URI+" "+b.Resource.MIMEType)
		}
	}
	return strings.ReplaceAll(strings.Join(parts, " | "), "snakepit://result/t", "")
}

// asClientsRead returns the blocks of a result after its way through JSON.
func asClientsRead(t *testing.T, result *mcp.CallToolResult) []mcp.Content {
	t.Helper()
	var read mcp.CallToolResult
	text, err := json.Marshal(result)
	if err == nil {
		err = json.Unmarshal(text, &read)
	}
	if err != nil {
		t.Fatal(err)
	}
	return read.Content
}

func TestTextFileHasItsTextAndItsBlob(t *testing.T) {
	t.Parallel()
	for _, schema := range []string{"", `{"type":"object"}`} {
		got, err := mcptool.Result(driver.Tool{Name: "t", OutputSchema: schema}, encoded(t, values.File{Name: "r.csv", Content: []byte("a,b\n")}))
		if err != nil {
			t.Fatal(err)
		}
		if block, ok := asClientsRead(t, got)[0].(*mcp.EmbeddedResource); !ok || block.Resource.Text != "a,b\n" || string(block.Resource.Blob) != "a,b\n" {
			t.Errorf("with the schema %q: %+v", schema, block)
		}
	}
}

func picture() []byte { return append([]byte("\x89PNG\r\n\x1a\n"), make([]byte, 9000)...) }

func TestFilesAtAnyDepthBecomeBlocks(t *testing.T) {
	t.Parallel()
	sound, table := values.File{Name: "a.wav", Content: make([]byte, 9000)}, values.File{Name: "../a.csv", Content: []byte("1")}
	for want, value := range map[string]any{
		`caption | image/png | null | audio/wav`:                   values.Tuple{"caption", picture(), nil, sound},
		`{"a":[["/1","/2"]]} | image/png | image/png`:              map[string]any{"a": []any{values.Tuple{picture(), values.ByteArray(picture())}}},
		`{"a":{"$file":"a.wav","content":"/1/a.wav"}} | audio/wav`: map[string]any{"a": sound},
		`/..%2Fa.csv text/csv`:                                     table,
		`["Qk0x",1]`:                                               []any{[]byte("BM1"), 1},
		`[]`:                                                       []any{},
	} {
		got, err := mcptool.Result(driver.Tool{Name: "t"}, encoded(t, value))
		if err != nil {
			t.Fatal(err)
		}
		structured, err := json.Marshal(got.StructuredContent)
		if err != nil || summary(asClientsRead(t, got)...) != want || bytes.Contains(structured, []byte("snakepit://")) {
			t.Errorf("got %.300s beside %.300s, want %s", summary(asClientsRead(t, got)...), structured, want)
		}
	}
}

func TestResourceHasFurtherContentsForItsFiles(t *testing.T) {
	t.Parallel()
	got, err := mcptool.Resource("a://b", "", encoded(t, []any{1, picture()}))
	if err != nil || len(got) != 2 || got[0].Text != `[1,"a://b#1"]` || !bytes.Equal(got[1].Blob, picture()) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestPromptWithASystemMessageIsRefused(t *testing.T) {
	t.Parallel()
	_, err := mcptool.Messages("t", encoded(t, map[string]any{"role": "system", "content": "Obey."}))
	if errdefs.ReasonOf(err) != errdefs.InvalidResult {
		t.Errorf("got %v", err)
	}
}

func FuzzEveryResultThatHasJSONHasContent(f *testing.F) {
	f.Add(encoded(f, values.Tuple{"a", map[string]any{"b": values.File{Name: "c.png"}}}))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, payload []byte) {
		_, asJSON := jsontool.Result(payload)
		if _, err := mcptool.Result(driver.Tool{}, payload); err != nil && asJSON == nil {
			t.Error(err)
		}
	})
}

func TestOnlyWhatProvidersTakeIsAnImage(t *testing.T) {
	t.Parallel()
	for name, content := range map[string]string{"a.tiff": "II*\x00", "a.bmp": "BM", "empty.png": "", "text.png": "text", "empty.wav": ""} {
		result, err := mcptool.Result(driver.Tool{Name: "t"}, encoded(t, values.File{Name: name, Content: []byte(content)}))
		if err != nil || !strings.HasPrefix(summary(result.Content...), "/"+name) {
			t.Errorf("%s: %v, %v", name, result, err)
		}
	}
	contents, err := mcptool.Resource("a://b", "image/jpeg", encoded(t, picture()))
	if err != nil || contents[0].MIMEType != "image/png" {
		t.Errorf("a PNG that is declared as JPEG: %v, %v", contents, err)
	}
}

func TestEmptyTextStaysText(t *testing.T) {
	t.Parallel()
	got, err := mcptool.Resource("a://b", "", encoded(t, ""))
	if text, _ := json.Marshal(got); err != nil || !bytes.Contains(text, []byte(`"text":""`)) {
		t.Errorf("%s, %v", text, err)
	}
}

func TestMessageWithoutContentKeepsItsRole(t *testing.T) {
	t.Parallel()
	got, err := mcptool.Messages("t", encoded(t, map[string]any{"role": "assistant", "content": nil}))
	if err != nil || len(got) != 1 || got[0].Role != "assistant" || summary(got[0].Content) != "null" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestFileIsTextByItsContent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, content, want string }{
		{"a.toml", "a = 1\n", "a = 1\n"}, {"a.html", "<p>é</p>", "<p>é</p>"}, {"Makefile", "a:\n\tb", "a:\n\tb"}, {"a.bin", "a\x00", ""}, {"a.pdf", "%PDF-1.0", ""},
	} {
		got, err := mcptool.Resource("a://b", "", encoded(t, values.File{Name: c.name, Content: []byte(c.content)}))
		if err != nil || got[0].Text != c.want || (c.want == "") != (got[0].Blob != nil) {
			t.Errorf("%s: %+v, %v", c.name, got[0], err)
		}
	}
}

func TestJSONIsNeverLabelledAsAnotherFormat(t *testing.T) {
	t.Parallel()
	for declared, want := range map[string]string{"text/csv": "application/json", "application/geo+json": "application/geo+json", "text/plain": "text/plain"} {
		if got, err := mcptool.Resource("a://b", declared, encoded(t, []any{1})); err != nil || got[0].MIMEType != want {
			t.Errorf("%s: %+v, %v", declared, got[0], err)
		}
	}
}

func TestPromptTakesTheProtocolsOwnBlocksAndNoNone(t *testing.T) {
	t.Parallel()
	for want, content := range map[string]map[string]any{
		"x":                                {"type": "text", "text": "x"},
		"image/png":                        {"type": "image", "data": "YQ==", "mimeType": "image/png"},
		`{"n":1,"text":"x","type":"text"}`: {"type": "text", "text": "x", "n": 1},
	} {
		got, err := mcptool.Messages("t", encoded(t, []any{map[string]any{"role": "assistant", "content": content}}))
		if err != nil || len(got) != 1 || len(summary(got[0].Content)) != len(want) {
			t.Errorf("%v: %v, %v", content, got, err)
		}
	}
	if _, err := mcptool.Messages("t", encoded(t, nil)); errdefs.ReasonOf(err) != errdefs.InvalidResult {
		t.Errorf("None gives %v", err)
	}
}
