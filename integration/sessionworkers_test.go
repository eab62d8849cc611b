//go:build integration

package integration_test

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// lodging is what the tool note of lodger.py gives.
type lodging struct {
	PID    int      `json:"pid"`
	Seen   []string `json:"seen"`
	Folder string   `json:"folder"`
	Files  []string `json:"files"`
}

// surveyed is what its tool survey gives.
type surveyed struct {
	PID   int               `json:"pid"`
	Found map[string]string `json:"found"`
}

func (p *place) lodgerHost(t *testing.T, more ...string) (*server, *client.Client) {
	t.Helper()
	args := append(knobs(append(more, "worker_per_session=true")...), "--data-dir", filepath.Join(p.dir, "data"))
	s := p.serve(t, p.adapter(t, "lodger.py"), args...)
	return s, dial(t, s)
}

func inOwnWorker[T any](t *testing.T, c *client.Client, session, tool string, args map[string]any) T {
	t.Helper()
	var options []snakepit.CallOption
	if session != "" {
		options = append(options, snakepit.Session(session))
	}
	got, err := snakepit.Call[T](t.Context(), c, tool, args, options...)
	if err != nil {
		t.Fatalf("%s in session %q: %v", tool, session, err)
	}
	return got
}

// noteWord fails the test unless the worker then has these words in its variable and as files. It adds the last.
func noteWord(t *testing.T, c *client.Client, session string, words ...string) lodging {
	t.Helper()
	got := inOwnWorker[lodging](t, c, session, "note", map[string]any{"word": words[len(words)-1]})
	if !slices.Equal(got.Seen, words) || !slices.Equal(got.Files, words) {
		t.Errorf("session %q has seen %v, and has the files %v; want %v", session, got.Seen, got.Files, words)
	}
	return got
}

func awaitEndOf(t *testing.T, w lodging) {
	t.Helper()
	eventually(t, "a worker or its folder is left", func() bool {
		_, err := os.Stat(filepath.Dir(w.Folder))
		return errors.Is(err, fs.ErrNotExist) && syscall.Kill(w.PID, 0) != nil
	})
}

func TestWorkerAndFolderOfASessionAreItsOwnAndEndWithIt(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	s, c := p.lodgerHost(t)
	ann := noteWord(t, c, "ann", "a")
	noteWord(t, c, "bob", "b")
	awaitEndOf(t, noteWord(t, c, "", "x"))
	for range 6 {
		if err := c.Call(t.Context(), "crash", nil, nil, snakepit.Session("eve")); errdefs.ReasonOf(err) != errdefs.WorkerCrashed {
			t.Fatalf("a crash gives %v", err)
		}
	}
	if err := c.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	noteWord(t, c, "ann", "a", "c")

	s.stop(t, syscall.SIGKILL)
	s, c = p.lodgerHost(t)
	noteWord(t, c, "cay", "y")
	noteWord(t, c, "ann", "a", "c", "d")
	bob := noteWord(t, c, "bob", "b", "e")
	if err := c.CloseSession(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	noteWord(t, c, "ann", "z")
	awaitEndOf(t, ann)
	s.stop(t, syscall.SIGTERM)
	awaitEndOf(t, bob)
}

func TestSessionSleepsWithoutAWorkerAndKeepsItsFiles(t *testing.T) {
	t.Parallel()
	_, c := newPlace(t).lodgerHost(t, "sleep_after=200ms")
	awaitEndOf(t, noteWord(t, c, "ann", "a"))
	if got := inOwnWorker[lodging](t, c, "ann", "note", map[string]any{"word": "b"}); !slices.Equal(got.Files, []string{"a", "b"}) {
		t.Errorf("the session wakes with the files %v", got.Files)
	}
	inOwnWorker[any](t, c, "ann", "furnish", nil)
	before := inOwnWorker[surveyed](t, c, "ann", "survey", nil)
	eventually(t, "the session stays awake", func() bool { return syscall.Kill(before.PID, 0) != nil })
	if err := snakepit.CopySession(t.Context(), c, "ann", "twin"); err != nil {
		t.Fatal(err)
	}
	for _, session := range []string{"ann", "twin"} {
		if after := inOwnWorker[surveyed](t, c, session, "survey", nil); len(after.Found) != 610 || !maps.Equal(before.Found, after.Found) {
			t.Errorf("%s has %d entries after the sleep, and not the %d from before", session, len(after.Found), len(before.Found))
		}
	}
}

func TestWhatChangesAfterTheLastCallIsInACopyAndOutlivesAStop(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	s, c := p.lodgerHost(t, "session_durability=sync")
	inOwnWorker[any](t, c, "ann", "survey", nil)
	folder := noteWord(t, c, "ann", "a").Folder
	wantFiles := func(session string, want ...string) {
		t.Helper()
		got := slices.Sorted(maps.Keys(inOwnWorker[surveyed](t, c, session, "survey", nil).Found))
		if !slices.Equal(got, want) {
			t.Errorf("session %q has the files %v; want %v", session, got, want)
		}
	}
	writeLate := func(name string) { // As a child process of the worker would.
		t.Helper()
		if err := os.WriteFile(filepath.Join(folder, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	writeLate("b")
	if err := snakepit.CopySession(t.Context(), c, "ann", "twin"); err != nil {
		t.Fatal(err)
	}
	wantFiles("twin", "'a'", "'b'")

	writeLate("c")
	s.stop(t, syscall.SIGTERM)
	_, c = p.lodgerHost(t)
	wantFiles("ann", "'a'", "'b'", "'c'")
}

func TestFilesAndMemoryOfACheckpointAreOfOneMoment(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	_, c := newPlace(t).lodgerHost(t, "session_durability=async", "checkpoint_interval=1ms")
	inOwnWorker[any](t, c, "ann", "furnish", nil)
	for round := range 4 {
		args := map[string]any{"mapped": round%2 == 1}
		inOwnWorker[int](t, c, "ann", "grow", args)
		checkpoints := map[int64]bool{}
		eventually(t, "a busy session gets no checkpoints", func() bool {
			for range 20 {
				inOwnWorker[int](t, c, "ann", "grow", args)
			}
			details, err := c.SessionDetails(t.Context(), "ann")
			checkpoints[details.GetStatus().GetMemory().GetCheckpointAt().AsTime().UnixNano()] = true
			return err == nil && len(checkpoints) > 2
		})
		_ = c.Call(t.Context(), "crash", nil, nil, snakepit.Session("ann"))
		if got := inOwnWorker[[]int](t, c, "ann", "counts", nil); got[0] != got[1] || got[0] != got[2] {
			t.Fatalf("the memory and the two ends of the file count %v", got)
		}
	}
}

func TestFolderOfASessionSurvivesAMoveAndItsMachine(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	p.env = append(p.env, "TMPDIR="+p.dir) // No later host removes the folders of the killed node's workers.
	nodes := p.clusterOf(t, p.adapter(t, "lodger.py"), "worker_per_session=true", "session_durability=sync", "pool_size=1")
	c := diaristOn(t, nodes[0], "ann").client
	first := noteWord(t, c, "ann", "a")
	want := inOwnWorker[surveyed](t, c, "ann", "survey", nil).Found
	if _, err := c.MoveSession(t.Context(), "ann", nodes[1].ID); err != nil {
		t.Fatal(err)
	}
	awaitEndOf(t, first)
	if got := inOwnWorker[surveyed](t, c, "ann", "survey", nil).Found; !maps.Equal(got, want) {
		t.Errorf("after the move: %v, want %v", got, want)
	}
	nodes[1].stop(t, syscall.SIGKILL)
	eventually(t, "the session doesn't get its files back", func() bool {
		got, err := snakepit.Call[surveyed](t.Context(), c, "survey", nil, snakepit.Session("ann"))
		return err == nil && maps.Equal(got.Found, want)
	})
}
