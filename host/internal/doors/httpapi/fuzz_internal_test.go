package httpapi

import (
	"encoding/json"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/doors/httptool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func FuzzAnyTextAsSchemaArgumentsOrHeader(f *testing.F) {
	for _, seed := range []string{"", "null", `{"$defs": 1, "properties": []}`, `{"$ref": "#/$defs/a[b]", "$defs": {"a[b]": {}}}`, `{"a": {"$bytes": 1}}`, "a/b;q=x, */*;q=NaN"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		accepted(text)
		if _, err := jsontool.Arguments([]byte(text)); err != nil && errdefs.ReasonOf(err) != errdefs.InvalidArguments {
			t.Error(err)
		}
		tool := driver.Tool{Name: "t", Description: text, InputSchema: text, OutputSchema: text, Stream: len(text)%2 == 0}
		doc := httptool.OpenAPI(endpointsOf([]driver.OfferedTool{{Tool: tool}, {Tool: tool, Pool: "p"}}), "1", "")
		paths, _ := doc["paths"].(object)
		if _, err := json.Marshal(doc); err != nil || len(paths) != 12 {
			t.Errorf("%v: %v", err, doc["paths"])
		}
	})
}
