package adaptercode_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
)

func TestOnlyAnAbsolutePathOfBoundedLengthIsAnEntry(t *testing.T) {
	t.Parallel()
	list := t.TempDir()
	source := filepath.Join(list, "a.py")
	for i, text := range []string{source, "", "relative.py", source + strings.Repeat("x", 5000)} {
		if err := os.WriteFile(filepath.Join(list, strconv.Itoa(i)), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(list, "folder"), 0o700); err != nil {
		t.Fatal(err)
	}
	if got, err := adaptercode.AllImports(list); err != nil || len(got) != 1 || got[0].Path != source {
		t.Errorf("the entries are %v, %v", got, err)
	}
}

func TestAListIsBounded(t *testing.T) {
	t.Parallel()
	list := t.TempDir()
	first := filepath.Join(list, "first")
	if err := os.WriteFile(first, []byte(first), 0o600); err != nil {
		t.Fatal(err)
	}
	for i := range adaptercode.MaxImports {
		if err := os.Link(first, filepath.Join(list, strconv.Itoa(i))); err != nil {
			t.Skipf("no hard links here: %v", err)
		}
	}
	if got, err := adaptercode.AllImports(list); err != nil || len(got) != adaptercode.MaxImports {
		t.Errorf("%d entries, %v", len(got), err)
	}
}
