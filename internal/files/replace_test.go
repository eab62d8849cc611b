package files_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/snakepit-go/snakepit/internal/files"
)

// expectOnly checks a file's content, and that its folder holds nothing else.
func expectOnly(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("the file has %q, %v; want %q", got, err, want)
	}
	if entries, err := os.ReadDir(filepath.Dir(path)); err != nil || len(entries) != 1 {
		t.Errorf("the folder has %v, %v", entries, err)
	}
}

func TestReplacedFileIsWholeAndPrivate(t *testing.T) {
	t.Parallel()
	for _, o := range []files.Options{{}, {Unique: true}, {Sync: files.SyncContent}, {Sync: files.SyncNothing}} {
		path := filepath.Join(t.TempDir(), "state")
		if err := errors.Join(os.WriteFile(path, []byte("former"), 0o644), files.Replace(path, []byte("new"), o)); err != nil {
			t.Fatal(err)
		}
		expectOnly(t, path, "new")
		if info, err := os.Stat(path); err != nil || runtime.GOOS != "windows" && info.Mode() != 0o600 {
			t.Errorf("%+v: the file is %v, %v", o, info, err)
		}
	}
}

func TestReplaceOverwritesWhatACrashHasLeft(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "state")
	if err := errors.Join(os.WriteFile(path+".new", []byte("unfinished"), 0o600), files.Replace(path, []byte("new"), files.Options{})); err != nil {
		t.Fatal(err)
	}
	expectOnly(t, path, "new")
}

func TestFailedWriteLeavesOnlyTheFormerFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "state")
	if err := os.WriteFile(path, []byte("former"), 0o600); err != nil {
		t.Fatal(err)
	}
	err := files.ReplaceFunc(files.Options{Temp: path + ".new"}, func(w io.Writer) (string, error) {
		_, err := io.WriteString(w, "half")
		return path, errors.Join(err, io.ErrShortWrite)
	})
	if !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("got %v", err)
	}
	expectOnly(t, path, "former")
}
