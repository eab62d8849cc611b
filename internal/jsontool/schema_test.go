package jsontool_test

import (
	"encoding/json"
	"slices"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
)

// wantJSON compares with compact JSON whose keys are sorted.
func wantJSON(t *testing.T, got any, want string) {
	t.Helper()
	if text, err := json.Marshal(got); err != nil || string(text) != want {
		t.Errorf("got %s, want %s: %v", text, want, err)
	}
}

func TestArgumentsAreAnObjectWithPropertiesWhateverTheSchema(t *testing.T) {
	t.Parallel()
	for _, schema := range []string{"", "no JSON", "null", "[]", "{} {}", `{"type": "array"}`, `{"properties": []}`, `{"maximum": 1e999}`} {
		wantJSON(t, jsontool.Input(driver.Tool{InputSchema: schema}), `{"properties":{},"type":"object"}`)
	}
}

func TestSchemaKeepsEveryDigitOfItsNumbers(t *testing.T) {
	t.Parallel()
	const schema = `{"properties":{"n":{"maximum":9007199254740993}},"required":["n"],"type":"object"}`
	wantJSON(t, jsontool.Input(driver.Tool{InputSchema: schema}), schema)
}

func TestStreamIsDescribedAsAListWithItsDefinitionsAtTheRoot(t *testing.T) {
	t.Parallel()
	tool := driver.Tool{OutputSchema: `{"$defs":{"Row":{"type":"object"}},"$ref":"#/$defs/Row"}`}
	wantJSON(t, jsontool.Output(tool), tool.OutputSchema)
	tool.Stream = true
	wantJSON(t, jsontool.Output(tool), `{"$defs":{"Row":{"type":"object"}},"items":{"$ref":"#/$defs/Row"},"type":"array"}`)
}

func TestEachCallerGetsASchemaThatItMayChange(t *testing.T) {
	t.Parallel()
	tool := driver.Tool{InputSchema: `{"properties":{"a":{"title":"A"}},"type":"object"}`}
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			schema := jsontool.Input(tool)
			wantJSON(t, schema, tool.InputSchema)
			jsontool.Walk(schema, func(part jsontool.Schema) { clear(part) })
		})
	}
	callers.Wait()
}

func TestWalkVisitsSchemasAndNeitherValuesNorListsOfNames(t *testing.T) {
	t.Parallel()
	schema := jsontool.Input(driver.Tool{InputSchema: `{
		"title": "root",
		"properties": {"title": {"title": "a property named title"}, "default": {"title": "a property named default"}},
		"$defs": {"A": {"title": "a definition", "items": {"title": "items"}}},
		"anyOf": [{"title": "an option"}],
		"default": {"title": "a value"}, "const": {"title": "a value"}, "enum": [{"title": "a value"}], "examples": [{"title": "a value"}]
	}`})
	var titles []string
	jsontool.Walk(schema, func(part jsontool.Schema) {
		title, _ := part["title"].(string)
		titles = append(titles, title)
	})
	if titles[len(titles)-1] != "root" {
		t.Errorf("the root isn't last: %q", titles)
	}
	slices.Sort(titles)
	if want := []string{"a definition", "a property named default", "a property named title", "an option", "items", "root"}; !slices.Equal(titles, want) {
		t.Errorf("got %q", titles)
	}
}

func TestBuiltInToolsAndThoseThatTakeChunksAreNotCallable(t *testing.T) {
	t.Parallel()
	for tool, want := range map[driver.Tool]bool{
		{Name: "add"}: true, {Name: "count", Stream: true}: true, {Name: "total", InputStream: "numbers"}: false, {Name: driver.Result}: false,
	} {
		if jsontool.Callable(tool) != want {
			t.Errorf("%s is callable: %t", tool.Name, !want)
		}
	}
}

func TestSummaryIsTheFirstLineOfADescription(t *testing.T) {
	t.Parallel()
	if first, rest := jsontool.Summary(driver.Tool{Description: "\nAdds.\n\nTwo numbers,\nno more.\n"}); first != "Adds." || rest != "Two numbers,\nno more." {
		t.Errorf("got %q and %q", first, rest)
	}
}

func TestToolGivesAFileOnlyIfItsWholeResultIsOne(t *testing.T) {
	t.Parallel()
	const bytes = `{"type": "string", "contentEncoding": "base64"}`
	for tool, want := range map[driver.Tool]bool{
		{OutputSchema: bytes}: true,
		{OutputSchema: `{"$ref": "#/$defs/File", "$defs": {"File": {"properties": {"$file": {}}}}}`}: true,
		{OutputSchema: `{"$ref": "#/$defs/File", "$defs": {"File": {"properties": {"path": {}}}}}`}:  false,
		{OutputSchema: bytes, Stream: true}:  false,
		{OutputSchema: `{"type": "string"}`}: false,
	} {
		if jsontool.GivesFile(tool) != want {
			t.Errorf("%+v gives a file: %t", tool, !want)
		}
	}
}
