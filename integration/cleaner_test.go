//go:build integration && linux

package integration_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/internal/files"
)

// cleanedHost is a host whose sockets and whose workers' temporary files are all in one folder.
type cleanedHost struct {
	*place

	server *server
	temp   string
}

func newCleanedHost(t *testing.T, knobs ...string) cleanedHost {
	t.Helper()
	p := newPlace(t)
	temp := p.setFolder(t, "TMPDIR", 30)
	p.env = append(p.env, "XDG_RUNTIME_DIR="+temp)
	args := []string{"--workers", "1", "--set", "session_durability=sync"}
	for _, knob := range knobs {
		args = append(args, "--set", knob)
	}
	return cleanedHost{place: p, server: p.serve(t, p.adapter(t, "folders.py"), args...), temp: temp}
}

// clean empties the folder, and waits until clients can reach the host again.
func (h cleanedHost) clean(t *testing.T) {
	t.Helper()
	aside := filepath.Join(h.dir, "removed") // after a rename, the host restores nothing that is then removed
	entries, err := os.ReadDir(h.temp)
	for _, e := range entries {
		err = errors.Join(err, os.Rename(filepath.Join(h.temp, e.Name()), aside), os.RemoveAll(aside))
	}
	if err != nil {
		t.Fatal(err)
	}
	h.awaitSocket(t)
}

func (h cleanedHost) awaitSocket(t *testing.T) {
	t.Helper()
	eventually(t, "the host has no socket", func() bool { return h.run(t, "status").code == 0 })
}

func (h cleanedHost) wantList(t *testing.T, want []string, args ...string) {
	t.Helper()
	if got := decode[[]string](t, h.must(t, append([]string{"call", "--session", "ann"}, args...)...)); !slices.Equal(got, want) {
		t.Errorf("%v gives %q, want %q", args, got, want)
	}
}

func TestHostGoesOnAfterACleanerHasEmptiedTheTemporaryFolder(t *testing.T) {
	t.Parallel()
	h := newCleanedHost(t, "start=fork")
	h.wantList(t, []string{"a"}, "remember", "word=a")
	h.must(t, "call", "scratch")
	first := h.must(t, "call", "pid")

	h.clean(t)
	if h.must(t, "call", "scratch"); h.must(t, "call", "pid") != first {
		t.Error("a worker that runs in the operator's folder was replaced")
	}
	h.wantList(t, []string{"a", "b"}, "remember", "word=b")
	h.run(t, "call", "crash")
	h.wantList(t, []string{"a", "b", "c"}, "remember", "word=c")
	if report := h.must(t, "cleanup"); strings.Contains(report, "abandoned") {
		t.Errorf("the restored folder isn't locked:\n%s", report)
	}

	if code := h.server.stop(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit %d\n%s", code, h.server.stderr)
	}
	if left, _ := filepath.Glob(filepath.Join(h.temp, "snakepit[-/]*")); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
}

func TestSessionGetsItsFilesBackAfterACleaner(t *testing.T) {
	t.Parallel()
	h := newCleanedHost(t, "worker_per_session=true")
	h.wantList(t, []string{"a"}, "remember", "word=a")
	h.wantList(t, []string{"f"}, "keep", "name=f")
	if err := os.Remove(filepath.Join(h.server.runFolder(), "api.sock")); err != nil {
		t.Fatal(err)
	}
	h.awaitSocket(t) // The host has then seen the file: it looks at the folders right after its socket.
	var before []struct{ PID json.Number }
	eventually(t, "no worker waits for the next session", func() bool {
		listed := h.must(t, "workers", "-o", "json")
		before = decode[[]struct{ PID json.Number }](t, listed)
		return strings.Count(listed, `"state": "ready"`) == 2
	})
	h.clean(t)
	for _, w := range before { // The spare worker has lost its folder too, and would take the session.
		h.wantReplaced(t, w.PID.String())
	}
	h.wantList(t, []string{"f", "g"}, "keep", "name=g")
	h.wantList(t, []string{"a", "b"}, "remember", "word=b")
}

func TestWorkerThatHasLostItsWorkingFolderIsReplaced(t *testing.T) {
	t.Parallel()
	h := newCleanedHost(t, "worker_directory=private")
	first := h.must(t, "call", "pid")
	h.clean(t)
	h.wantReplaced(t, first)
	h.wantList(t, []string{"f"}, "keep", "name=f")
}

func (h cleanedHost) wantReplaced(t *testing.T, pid string) {
	t.Helper()
	eventually(t, "the worker isn't replaced", func() bool {
		_, isAlive := identify(decode[int](t, pid))
		return !isAlive
	})
}

// systemd-tmpfiles skips a folder that it can't lock.
func TestFoldersInUseAreLockedAgainstCleaners(t *testing.T) {
	t.Parallel()
	h := newCleanedHost(t, "worker_per_session=true")
	h.must(t, "call", "--session", "ann", "pid")
	private, _ := filepath.Glob(filepath.Join(h.temp, "snakepit-scratch-*"))
	if len(private) == 0 {
		t.Fatal("no worker has a private folder")
	}
	for _, dir := range append(private, h.server.runFolder()) {
		eventually(t, dir+" isn't locked", func() bool {
			f, err := os.Open(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			return files.IsLockHeld(files.TryLock(f))
		})
	}
}

func TestUpgradeAfterACleanerKeepsWhatHasNoCheckpointYet(t *testing.T) {
	t.Parallel()
	h := newCleanedHost(t, "session_durability=async", "checkpoint_interval=1h")
	h.wantList(t, []string{"a"}, "remember", "word=a")
	h.clean(t)
	h.wantList(t, []string{"a", "b"}, "remember", "word=b")
	h.must(t, "upgrade")
	defer h.run(t, "stop") // the successor is no child of the test
	h.wantList(t, []string{"a", "b", "c"}, "remember", "word=c")
}
