package watch_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
)

// beginWithImports watches a list that has the files.
func beginWithImports(t *testing.T, files ...string) (list string, changes <-chan struct{}) {
	t.Helper()
	list = adaptercode.ImportList(t.TempDir(), "default")
	if err := os.Mkdir(list, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		write(t, filepath.Join(list, filepath.Base(file)), file)
	}
	return list, begin(t, list)
}

func TestImportedFilesAreFollowedAlsoWhenTheirFolderIsReplaced(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, missing := filepath.Join(dir, "lib", "deep", "a.py"), filepath.Join(dir, "not", "yet.py")
	write(t, file, "a = 1")
	_, changes := beginWithImports(t, file, missing)

	write(t, file, "a = 2")
	mustTell(t, changes, "an imported file")

	if err := os.RemoveAll(filepath.Join(dir, "lib")); err != nil {
		t.Fatal(err)
	}
	write(t, file, "a = 3")
	mustTell(t, changes, "a file in a new folder")
	write(t, file, "a = 4")
	mustTell(t, changes, "its next change")

	write(t, missing, "b = 1")
	mustTell(t, changes, "a file that was missing")
}

func TestASaveBeforeTheHostHasHeardOfTheImportIsNoticed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, entry := filepath.Join(dir, "a.py"), filepath.Join(dir, "entry")
	list, changes := beginWithImports(t)
	write(t, entry, file)
	if err := os.Chtimes(entry, time.Time{}, time.Now().Add(-time.Minute)); err != nil {
		t.Fatal(err)
	}
	write(t, file, "a = 2")
	if err := os.Rename(entry, filepath.Join(list, "entry")); err != nil {
		t.Fatal(err)
	}
	mustTell(t, changes, "the save")
}

func TestGeneratedModulesAndNeighboursOfImportedFilesAreNoChange(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	generated, temporary := filepath.Join(dir, "generated.py"), filepath.Join(dir, "tmp", "temporary.py")
	write(t, generated, "a = 1")
	write(t, temporary, "b = 1")
	_, changes := beginWithImports(t, generated, temporary)
	write(t, generated, "a = 1")
	write(t, filepath.Join(dir, "neighbour.py"), "c = 1")
	if err := os.RemoveAll(filepath.Dir(temporary)); err != nil {
		t.Fatal(err)
	}
	select {
	case <-changes:
		t.Error("a change was told")
	case <-time.After(time.Second):
	}
}

func TestImportedFileIsFollowedAfterAFolderAboveIsRenamed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "lib", "deep", "a.py")
	write(t, file, "a = 1")
	_, changes := beginWithImports(t, file)
	if err := os.Rename(filepath.Join(dir, "lib"), filepath.Join(dir, "old")); err != nil {
		t.Fatal(err)
	}
	write(t, file, "a = 2")
	mustTell(t, changes, "the new folder")
	write(t, file, "a = 3")
	mustTell(t, changes, "its next change")
}
