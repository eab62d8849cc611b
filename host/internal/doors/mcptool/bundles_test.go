package mcptool_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/values"
)

const withBundles = `{"type":"object","properties":{"outputs":{"type":"array","x-bundles":true}}}`

func TestModelIsToldWhatACellHasShownAndIsNotSentItsBundles(t *testing.T) {
	t.Parallel()
	cell := interpreter.Result{
		Value: "[7]", Data: []int{7}, Cell: 2, State: interpreter.Kept, Notes: []string{},
		Images:  []values.File{{Name: "image-1.png", Content: []byte("\x89PNG\r\n\x1a\n")}},
		Outputs: []interpreter.Output{{Type: "display", Bundle: map[string]string{"application/vnd.plotly.v1+json": "traces"}}},
	}
	got, err := mcptool.Result(driver.Tool{Name: "t", OutputSchema: withBundles}, encoded(t, cell))
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"value":"[7]","images":[{"$file":"image-1.png","content":"/1/image-1.png"}],"cell":2,"state":"kept","shown":"The cell has shown a plotly chart. `
	if text := summary(got.Content...); !strings.HasPrefix(text, want) || !strings.HasSuffix(text, `"} | image/png`) || strings.Contains(text, "traces") {
		t.Errorf("the model reads %s", text)
	}
	if whole, _ := json.Marshal(got.StructuredContent); !strings.Contains(string(whole), "traces") || !strings.Contains(string(whole), `"data":[7]`) {
		t.Errorf("the structured content is %s", whole)
	}
}

func TestOnlyAResultWithDeclaredOutputsIsShortened(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		schema string
		result any
		want   string
	}{
		{withBundles, map[string]any{"data": nil, "outputs": []any{}}, `{}`},
		{withBundles, map[string]any{"outputs": []interpreter.Output{{Bundle: map[string]string{"text/markdown": "# 42"}}}}, `{"shown_texts":["# 42"]}`},
		{withBundles, map[string]any{"data": nil}, `{"data":null}`},
		{withBundles, map[string]any{"outputs": 1}, `{"outputs":1}`},
		{withBundles, []any{[]any{}}, `[[]]`},
		{`{"type":"object"}`, map[string]any{"outputs": []any{}}, `{"outputs":[]}`},
	} {
		got, err := mcptool.Result(driver.Tool{Name: "t", OutputSchema: c.schema}, encoded(t, c.result))
		if err != nil || summary(got.Content...) != c.want {
			t.Errorf("%v gives %+v, %v", c.result, got, err)
		}
	}
}
