package arguments_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/cmd/internal/arguments"
)

func TestFileParameterGetsTheNameAndTheBytesOfAFile(t *testing.T) {
	t.Parallel()
	schema := arguments.NewSchema(`{"properties": {
		"one": {"$ref": "#/$defs/File"},
		"maybe": {"anyOf": [{"type": "null"}, {"$ref": "#/$defs/File"}]},
		"or_text": {"anyOf": [{"type": "string"}, {"$ref": "#/$defs/File"}]}
	}, "$defs": {"File": {"type": "object", "properties": {"$file": {"type": "string"}}}}}`)
	file := func(content string) any { return map[string]any{"$file": "n.txt", "content": []byte(content)} }
	for _, c := range []struct {
		name, content string
		want          any
	}{
		{"one", "hello\n", file("hello\n")},
		{"one", "\x89PNG\x00\xff", file("\x89PNG\x00\xff")},
		{"one", `{"a": "$file"}`, file(`{"a": "$file"}`)},
		{"one", "null", file("null")},
		{"maybe", "", file("")},
		{"maybe", "cat $file", file("cat $file")},
		{"maybe", "null\n", nil},
		{"one", `{"$file": "a", "content": "aGk="}`, map[string]any{"$file": "a", "content": "aGk="}},
		{"or_text", "hello", "hello"},
	} {
		path := filepath.Join(t.TempDir(), "n.txt")
		if err := os.WriteFile(path, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		words, err := arguments.Parse([]string{c.name + "=@" + path})
		if err != nil {
			t.Fatal(err)
		}
		got, err := arguments.Build("", words, schema, arguments.NewInputs(nil, nil))
		if err != nil || !cmp.Equal(got[c.name], c.want) {
			t.Errorf("%s with %q: %v, %v", c.name, c.content, got, err)
		}
	}
}
