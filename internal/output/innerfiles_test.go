package output_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/values"
)

func TestSaveWritesTheFilesInsideAResult(t *testing.T) {
	t.Parallel()
	pictures := []values.File{{Name: "a.png", Content: []byte("one")}, {Name: "../b.png", Content: []byte("two")}}
	payload, err := values.Encode(map[string]any{"stdout": "drawn", "images": values.Tuple{pictures[:1], map[int]values.File{1: pictures[1]}}})
	if err != nil {
		t.Fatal(err)
	}
	var out, beside bytes.Buffer
	folder := t.TempDir()
	p := output.Printer{Out: &out, Err: &beside, Progress: output.NewProgressBar(&beside), Save: folder}
	if err := p.Result(payload); err != nil || !strings.Contains(out.String(), `"stdout": "drawn"`) {
		t.Errorf("got %v, and printed %s", err, &out)
	}
	for name, want := range map[string]string{"a.png": "one", "b.png": "two"} {
		path := filepath.Join(folder, name)
		if got, err := os.ReadFile(path); err != nil || string(got) != want || !strings.Contains(beside.String(), path+"\n") {
			t.Errorf("%s has %q, %v; the paths are %q", name, got, err, &beside)
		}
	}
}
