//go:build integration && linux

package interpreter_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// inChildren runs work in a bounded number of children, which then wait.
func inChildren(count int, work string) string {
	return fmt.Sprintf("for _ in range(%d):\n if os.fork() == 0:\n  %s\n  time.sleep(600)\n  os._exit(0)", count, work)
}

// growing makes a file grow until the cell is killed. One step could come before the host has measured what the
// last cell has left. Each step computes a little, so that the host measures soon.
func growing(name string) string {
	return fmt.Sprintf("for _ in range(60):\n with open(%q, 'ab') as f: f.truncate(f.tell() + (4 << 20))\n sum(range(300_000)); time.sleep(0.25)", name)
}

// wantRollback runs a cell of the session ann that changes x and then waits until it's killed.
// Its error must have the words of the cause.
func (h *host) wantRollback(code, cause string) {
	h.tb.Helper()
	const id = "ann"
	if got := h.crash(id, "x = 2\n"+code+"\ntime.sleep(600)"); got.State != interpreter.RolledBack || !strings.Contains(got.Error.Message, cause) {
		h.tb.Errorf("%q: %s, %v", code, got.State, got.Error)
	}
	h.wantTrue(id, "x == 1 and next(steps) >= 0")
}

func TestCellThatExceedsATotalIsRolledBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, namespaces := range []string{"auto", "off"} {
		t.Run(namespaces, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, "sandbox_namespaces="+namespaces, "adapter_args=preload=", "cgroups=off", "shared_memory=0",
				"sandbox_cpu_time=1s", "sandbox_folder_size=8MiB", "limit_memory=200MiB", "limit_processes=16")
			h.run("ann", "import os, signal, socket, time; x = 1; steps = (n for n in range(99))") // no checkpoint keeps a generator
			h.wantRollback("os.makedirs('a/' * 102)", "nested more than")
			h.wantRollback("held = b'x' * (600 << 20)", "limit_memory allows this process 200 MiB")
			h.wantRollback(inChildren(7, "held = b'x' * (100 << 20)"), "more than limit_memory allows")
			h.wantRollback("signal.setitimer(signal.ITIMER_PROF, 0)\nwhile True: pass", "more than sandbox_cpu_time allows")
			h.wantRollback("os.execvp('sleep', ['sleep', '600'])", "lost its connection")
			if namespaces == "off" { // with namespaces the fork fails
				h.wantRollback(inChildren(90, "os.setpgid(0, 0)"), "more than limit_processes allows")
			}

			h.wantRollback(growing("0"), "8 MiB that sandbox_folder_size allows")
			h.wantRollback(growing("1"), "8 MiB that sandbox_folder_size allows")
			if notes := strings.Join(h.run("ann", "x").Notes, " "); !strings.Contains(notes, "Delete some") {
				t.Errorf("beside the full folder: %s", notes)
			}
			if notes := h.run("ann", "os.remove('0'); os.remove('1')").Notes; len(notes) > 0 {
				t.Errorf("after the files are deleted: %s", notes)
			}
			h.wantRollback("os.kill(os.getpid(), 9)", "killed by SIGKILL") // no earlier cause is told again
		})
	}
}

func TestFilesThatNoResultNamesCountForTheFolder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "sandbox_folder_size=8MiB")
	h.run("ann", "import os, time; x = 1; steps = (n for n in range(99)); os.mkdir('__pycache__')")
	h.wantTrue("ann", "paths = [os.path.join(top, 'large') for top in (os.environ['TMPDIR'], os.environ['HOME'], '__pycache__')]; x == 1")
	h.wantRollback("for path in paths:\n with open(path, 'wb') as f: f.truncate(3 << 20)", "sandbox_folder_size")
	if notes := strings.Join(h.run("ann", "x").Notes, " "); !strings.Contains(notes, "Delete some") {
		t.Errorf("beside the full folder: %s", notes)
	}
	if notes := h.run("ann", "os.remove(paths[0])").Notes; len(notes) > 0 {
		t.Errorf("after a file is deleted: %s", notes)
	}
	deep := h.crash("ann", "os.makedirs('a/' * 102); open('a/' * 102 + 'deep', 'w').close(); time.sleep(600)")
	if len(deep.Files) > 0 || !strings.Contains(deep.Error.Message, "are removed") {
		t.Errorf("a file that the host removes: %+v, %v", deep, deep.Error)
	}
}

func TestSyncCellThatDiesBeforeItsStandbyIsRolledBack(t *testing.T) {
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "session_durability=sync")
	h.run("ann", "import os; x = 1")
	got := h.crash("ann", "x = 2; open('f', 'w').close(); os.register_at_fork(before=lambda: os._exit(3))")
	if got.State != interpreter.RolledBack || len(got.Files) != 1 || !strings.Contains(got.Error.Message, "status 3") {
		t.Errorf("got %+v, %v", got, got.Error)
	}
	if next := h.run("ann", "x"); next.Value != "1" || next.State != interpreter.Kept || len(next.Files) > 0 {
		t.Errorf("afterwards: %+v", next)
	}
}

func TestSyncCellThatIsStoppedDuringASlowForkKeepsItsWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "session_durability=sync")
	h.run("ann", "import os, time; steps = (n for n in range(9)); pauses = []; os.register_at_fork(before=lambda: pauses and time.sleep(pauses.pop()))")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if _, err := h.session("ann").Run(ctx, "open('f', 'w').close(); pauses.append(5)"); errdefs.ReasonOf(err) != errdefs.Deadline {
		t.Fatalf("got %v", err)
	}
	if next := h.run("ann", "next(steps)"); next.Value != "0" || next.Cell != 3 || len(next.Files) != 1 {
		t.Errorf("afterwards: %+v", next)
	}
}

func TestRemovedFilesThatAreOpenHaveRoomOfTheirOwn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "sandbox_folder_size=8MiB")
	h.run("ann", "import os, time; x = 1; steps = (n for n in range(99)); f = open('f', 'wb'); f.write(bytes(7 << 20))")
	h.run("ann", "f.close(); os.remove('f'); f = open('f', 'wb'); f.write(bytes(7 << 20)); time.sleep(1)") // the standby has the old one
	h.wantTrue("ann", "os.remove('f'); x == 1")
	h.wantRollback("f.write(bytes(13 << 20))", "sandbox_folder_size")
	if notes := strings.Join(h.run("ann", "x").Notes, " "); !strings.Contains(notes, "Delete some") {
		t.Errorf("beside the removed file: %s", notes)
	}
	if err := h.session("ann").PutFile(t.Context(), "more", []byte("x")); errdefs.ReasonOf(err) != errdefs.DiskFull {
		t.Errorf("an upload: %v", err)
	}
}

func TestResetWithFilesMakesRoomForUploads(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "sandbox_folder_size=8MiB")
	h.run("ann", "import os\nfor n in range(900): os.mkdir(str(n))\nfor top in ('.', os.environ['TMPDIR'], os.environ['HOME']):\n"+
		" os.mkdir(top + '/.d'); open(top + '/.d/large', 'wb').truncate(5 << 18); os.chmod(top + '/.d', 0o555)")
	if hidden := h.run("ann", "os.mkdir('d'); open('d/f', 'w').close(); os.chmod('d', 0o644); os.chmod('.', 0o444)"); len(hidden.Files) != 1 {
		t.Errorf("a folder that can't be entered: %+v", hidden)
	}
	_, err := snakepit.Call[any](t.Context(), h, "reset", map[string]any{"files": true}, snakepit.Session("ann"))
	h.must(err)
	h.must(h.session("ann").PutFile(t.Context(), "f", make([]byte, 7<<20)))
}

func TestResetWithFilesEmptiesASandboxWithoutALimit(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "sandbox_folder_size=unlimited")
	const tops = "import os; tops = '.', os.environ['TMPDIR'], os.environ['HOME']\n"
	h.run("ann", tops+"for top in tops: os.makedirs(top + '/a/b'); open(top + '/a/b/f', 'w').close(); os.chmod(top + '/a/b', 0); os.chmod(top, 0o555)")
	_, err := snakepit.Call[any](t.Context(), h, "reset", map[string]any{"files": true}, snakepit.Session("ann"))
	h.must(err)
	// Links in /tmp lead to the test's Python, which may lie in the machine's /tmp.
	h.wantTrue("ann", tops+"all(entry.is_symlink() for top in tops for entry in os.scandir(top))")
}

func TestLargestUploadThatIsTakenFitsTheHostsCount(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "sandbox_folder_size=1MiB")
	size := 1 << 20
	for errdefs.ReasonOf(h.session("ann").PutFile(t.Context(), "f", make([]byte, size))) == errdefs.DiskFull {
		size -= 4 << 10
	}
	// The host measures the folder several times during this cell.
	if got := h.run("ann", "import os, time; time.sleep(3); os.path.getsize('f')"); got.Value != strconv.Itoa(size) || len(got.Notes) > 0 {
		t.Errorf("with %d bytes: %+v", size, got)
	}
}

func TestCellsInheritNoVariableOfTheHostInTheirMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=")
	h.wantTrue("ann", `
import ctypes, os
# The first environment stays at the end of the stack, whatever the process removes later.
start = ctypes.c_void_p.in_dll(ctypes.CDLL(None), '__libc_stack_end').value
reader, writer = os.pipe()
stack = b''
while (size := ctypes.CDLL(None).write(writer, ctypes.c_void_p(start + len(stack)), 8)) > 0:
    stack += os.read(reader, size)
b'PYTHONUTF8=1' in stack and b'XDG_RUNTIME_DIR=' not in stack`)
}

func TestWorkerEndsIfItsFolderKeepsGrowingOverItsLimit(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "sandbox_folder_size=1MiB")
	h.run("ann", "import time; x = 1; steps = (n for n in range(99))")
	for range 3 {
		h.wantRollback(growing("large"), "sandbox_folder_size")
	}
	crashed, err := h.session("ann").Stream(t.Context(), "print(1)\n"+segfault, nil, nil)
	if err != nil || !strings.Contains(strings.Join(crashed.Notes, " "), "Delete some") {
		t.Errorf("a rollback beside the full folder: %+v, %v", crashed, err)
	}
	_, err = h.session("ann").Run(t.Context(), growing("large"))
	if errdefs.ReasonOf(err) != errdefs.WorkerCrashed {
		t.Errorf("got %v", err)
	}
}

// A sparse file takes some microseconds, which the clock ticks in /proc don't show.
func TestFileThatTakesNoTimeCountsForTheFolder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "sandbox_folder_size=8MiB")
	h.run("ann", "import os, time; x = 1; steps = (n for n in range(99))")
	h.wantRollback("f = os.open('f', os.O_CREAT | os.O_WRONLY); time.sleep(3); os.ftruncate(f, 240 << 20)", "sandbox_folder_size")
}

func TestCheckpointAndRestoreDoNotCountForTheCPUTime(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "sandbox_cpu_time=1s", "sleep_after=1s")
	h.run("ann", `
import time
def compute():
    end = time.process_time() + 3
    while time.process_time() < end: pass
class Costly:
    def __getstate__(self): compute(); return {'x': 1}
    def __setstate__(self, state): compute(); vars(self).update(state)
costly = Costly()`)
	h.await("the session's sleep", func() bool {
		details, err := h.SessionDetails(t.Context(), "ann")
		h.must(err)
		return details.GetStatus().GetMemory().GetAsleep()
	})
	if got := h.run("ann", "import signal; vars().pop('costly').x"); got.Value != "1" || got.State != interpreter.Restored {
		t.Errorf("got %+v", got)
	}
	if got := h.crash("ann", "signal.setitimer(signal.ITIMER_PROF, 0)\nwhile True: pass"); !strings.Contains(got.Error.Message, "sandbox_cpu_time") {
		t.Errorf("a cell afterwards: %v", got.Error)
	}
}
