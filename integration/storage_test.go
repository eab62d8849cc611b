//go:build integration

package integration_test

import (
	"archive/zip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// TestDataOfFormat1OpensWhole starts a host on a data directory that commit befe254 wrote:
// two sessions with their state, one of them from before a restart, a knob that was set for
// all hosts, and the records of a worker whose host was killed.
//
// testdata/format1.zip was made so: `serve --adapter node.py --workers 1`, `call note
// word=first --session a`, SIGTERM, the same `serve`, `call note word=second --session a`,
// `call note word=other --session b`, `pools set default queue_size=77`, SIGKILL.
func TestDataOfFormat1OpensWhole(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	data := p.unpackData(t, "format1.zip")
	s := p.serve(t, p.adapter(t, "node.py"), "--workers", "1", "--data-dir", data)
	for session, want := range map[string][]string{"a": {"first", "second"}, "b": {"other"}} {
		got := decode[struct {
			State    []string `json:"state"`
			Restored bool     `json:"restored"`
		}](t, p.must(t, "call", "--data-dir", data, "read", "--session", session))
		if !slices.Equal(got.State, want) || !got.Restored {
			t.Errorf("session %s has %+v, want %q", session, got, want)
		}
	}
	if text := p.must(t, "pools", "overrides", "--data-dir", data); !strings.Contains(text, "queue_size") || !strings.Contains(text, "77") {
		t.Errorf("overrides:\n%s", text)
	}
	if code := s.stop(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit %d\n%s", code, s.stderr)
	}
}

// TestDataOfFormat4OpensWhole wakes a session from a stored checkpoint, and then from a stored backup with memory.
//
// testdata/format4.zip was made so: `serve --adapter diary.py --workers 1 --set session_durability=sync`,
// `call add entry=1 --session ann`, `call add_with_state entry=2 --session ann`, `cluster backup --memory`
// into the file `backup` of the data directory, SIGTERM. It has that file, and the folders `registry` and `memory`.
func TestDataOfFormat4OpensWhole(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	data := p.unpackData(t, "format4.zip")
	ann := p.diaryHost(t, "pool_size=1").session(t, "ann")
	ann.want(1, 2)
	ann.add(3)
	p.must(t, "sessions", "restore", "--data-dir", data, filepath.Join(data, "backup"), "--replace")
	ann.want(1, 2)
}

// unpackData makes the place's data directory from an archive in testdata, and returns its path.
func (p *place) unpackData(t *testing.T, name string) string {
	t.Helper()
	archive, err := zip.OpenReader(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	data := filepath.Join(p.dir, "data")
	if err := os.CopyFS(data, archive); err != nil {
		t.Fatal(err)
	}
	return data
}
