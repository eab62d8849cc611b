//go:build integration && linux

package interpreter_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestInterpreterSleepsAndWakesWithoutWhatCannotBeKept(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "session_durability=sync", "sleep_after=200ms")
	h.must(h.session("ann").PutFile(t.Context(), "in.txt", []byte("7")))
	h.run("ann", "import pandas as pd\nclass A:\n  def n(self): return int(df.n.sum())\n"+
		"a, f = A(), open('in.txt'); df = pd.DataFrame({'n': range(100_000)})")
	h.await("the session's sleep", func() bool {
		details, err := h.SessionDetails(t.Context(), "ann")
		h.must(err)
		return details.GetStatus().GetMemory().GetAsleep()
	})
	woken := h.run("ann", "df = df.head(int(open('in.txt').read())); a.n()")
	if woken.Value != "21" || woken.State != interpreter.Restored || !slices.Equal(woken.NotKept, []string{"f"}) {
		t.Errorf("after the sleep: %+v", woken)
	}
}

func TestInterpreterGoesOnFromItsCheckpointWhenACellKillsItsStandby(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "session_durability=sync")
	h.run("ann", "x = 1")
	crashed := h.crash("ann", "import gc, os; x = 2\n"+
		"standby = next(o for o in gc.get_objects() if type(o).__name__ == 'Standby')\n"+
		"os.kill(standby._pid, 9); os.waitpid(standby._pid, 0)\n"+segfault)
	if crashed.State != interpreter.RolledBack || !strings.Contains(fmt.Sprint(crashed.Notes), "restored") {
		t.Errorf("the cell: %+v", crashed)
	}
	h.wantTrue("ann", "x == 1")
}

func TestInterpreterTellsOfCellsThatAreLostWithTheirWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "session_durability=async", "checkpoint_interval=1h")
	h.run("ann", "x = 1")
	h.must(h.CopySession(t.Context(), "ann", "copy")) // It takes a checkpoint.
	h.run("ann", "x = 2")
	h.must(h.KillWorker(t.Context(), h.workerOfAnn()))
	if lost := h.run("ann", "x"); lost.Value != "1" || lost.State != interpreter.Lost || lost.LostCalls != 1 {
		t.Errorf("after the kill: %+v", lost)
	}
	h.run("ann", "x = 2")
	h.must(h.KillWorker(t.Context(), h.workerOfAnn()))
	if lost := h.run("ann", "x"); lost.LostCalls != 2 {
		t.Errorf("after the second kill, which has cost the read and a cell: %+v", lost)
	}
	if copied := h.run("copy", "x"); copied.Value != "1" || copied.State != interpreter.Restored {
		t.Errorf("the copy: %+v", copied)
	}
}

// leaving is a writer whose caller gives up at the first output.
type leaving struct{}

func (leaving) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestCancelledCellKeepsItsWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "cancel_grace="+patience.String())
	h.run("ann", "g = iter(lambda: 1, 0); x = 1")
	worker := h.workerOfAnn()
	_, err := h.session("ann").Stream(t.Context(), "x = 2; print('in'); sum(range(10**15))", leaving{}, leaving{})
	if !errors.Is(err, io.ErrClosedPipe) {
		t.Fatalf("the stream has ended with %v", err)
	}
	if next := h.run("ann", "x"); next.Value != "1" || !next.PreviousRolledBack || h.workerOfAnn() != worker {
		t.Errorf("the next cell: %+v", next)
	}
}

func TestCellsReachOnlyTheirListedHostToolsAndNoOtherProcess(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, namespaces := range []string{"auto", "off"} {
		h := newHost(t, "host_tools=search", "sandbox_cpu_time=2s", "sandbox_namespaces="+namespaces)
		echo := func(_ context.Context, in map[string]string) (string, error) { return in["q"], nil }
		h.must(snakepit.Handle(t.Context(), h, "search", echo))
		h.must(snakepit.Handle(t.Context(), h, "other", echo))
		h.wantTrue("ann", "import os; x = 1; host.search(q='tea') == 'tea'")
		for cell, want := range map[string]string{
			"host.other(q='tea')":      "DeniedError",
			"os.kill(os.getppid(), 0)": "PermissionError",
			"x = 2\nwhile True: pass":  "sandbox_cpu_time",
		} {
			if got := h.crash("ann", cell).Error; !strings.Contains(got.Error(), want) {
				t.Errorf("namespaces=%s: %q gives %v, want %s", namespaces, cell, got, want)
			}
		}
		h.wantTrue("ann", "x == 1")
	}
}

func TestHostToolLearnsTheSessionOfTheCell(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "host_tools=whose")
	h.must(snakepit.Handle(t.Context(), h, "whose", func(ctx context.Context, _ struct{}) (string, error) {
		return snakepit.CallerSession(ctx), nil
	}))
	for _, id := range []string{"ann", "bob", ""} {
		h.wantTrue(id, fmt.Sprintf("host.whose() == %q", id))
	}
}

func TestReplacedReadPathReachesNewSessionsAndIsToldToOldOnes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, namespaces := range []string{"auto", "off"} {
		file := filepath.Join(readableFolder(t), "rates")
		if err := os.WriteFile(file, []byte("old"), 0o644); err != nil {
			t.Fatal(err)
		}
		h := newHost(t, "sandbox_read="+file, "sandbox_namespaces="+namespaces)
		read := fmt.Sprintf("open(%q).read()", file)
		h.wantTrue("ann", read+" == 'old'")
		for _, content := range []string{"new", "newer", "newest"} {
			h.must(errors.Join(os.WriteFile(file+".new", []byte(content), 0o644), os.Rename(file+".new", file)))
			h.wantTrue(content, fmt.Sprintf("%s == %q", read, content))
			h.wantTrue("", fmt.Sprintf("%s == %q", read, content))
		}
		if notes := h.run("ann", "1").Notes; len(notes) != 1 || !strings.Contains(notes[0], "has been replaced") {
			t.Errorf("namespaces=%s: notes %q", namespaces, notes)
		}
	}
}

func readableFolder(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp-") //nolint:usetesting // the host's user can't enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestLinkThatIsSwitchedAndPutBackLeavesNoWorkerWithTheOtherData(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, namespaces := range []string{"auto", "off"} {
		dir := readableFolder(t)
		link := filepath.Join(dir, "current")
		point := func(to string) error {
			return errors.Join(os.Symlink(to, link+".new"), os.Rename(link+".new", link))
		}
		write := func(name string) error { return os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644) }
		if err := errors.Join(write("a"), write("b"), os.Mkdir(filepath.Join(dir, "up"), 0o755), point("up/../a")); err != nil {
			t.Fatal(err)
		}
		h := newHost(t, "sandbox_read="+link, "sandbox_namespaces="+namespaces)
		for range 8 {
			got := h.run("", fmt.Sprintf("open(%q).read()", link))
			if got.Value != "'a'" || len(got.Notes) > 0 {
				t.Errorf("namespaces=%s: %+v", namespaces, got)
			}
			h.must(point("b"))
			h.await("the end of all starts", func() bool {
				workers, err := h.Workers(t.Context(), "")
				h.must(err)
				return !slices.ContainsFunc(workers, func(w *snakepitv1.WorkerStatus) bool { return w.GetState() == "starting" })
			})
			h.must(point("a"))
		}
	}
}

func TestTextThatIsNoUTF8HarmsNoSession(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t)
	py := h.session("ann")
	h.must(py.PutFile(t.Context(), "caf\xe9.csv", []byte("7")))
	if _, err := py.File(t.Context(), "caf\xe9.csv"); err != nil {
		t.Error(err)
	}
	if _, err := py.Run(t.Context(), "#\xc3"); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
		t.Errorf("a cut character: %v", err)
	}
	if got := h.run("ann", `open(b'caf\xe9.csv').read()`); got.Value != "'7'" || len(got.Notes) > 0 {
		t.Errorf("the next cell: %+v", got)
	}
}

func TestCellsCannotReadTheModulesOfTheHostsFolder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t)
	h.must(os.WriteFile(filepath.Join(h.dir, "settings.py"), []byte("secret = 1"), 0o644))
	for i := range 3 { // The third worker has started after the file was written.
		if got := h.crash(fmt.Sprint("s-", i), "import settings").Error; got.Type != "ModuleNotFoundError" {
			t.Errorf("the import gives %v", got)
		}
	}
}

func TestNoInterpreterGetsAnothersRandomNumbers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t)
	seen := map[string]bool{}
	for _, id := range []string{"ann", "bob", "ann"} {
		for _, draw := range []string{"import random; random.random()", "import numpy; numpy.random.rand()"} {
			seen[h.run(id, draw).Value] = true
		}
		h.must(h.session(id).Reset(t.Context()))
	}
	if len(seen) != 6 {
		t.Errorf("six draws gave %v", seen)
	}
}
