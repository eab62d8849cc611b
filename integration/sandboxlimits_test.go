//go:build integration && linux

package integration_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// forks runs work in a bounded number of children, which then wait, as their parent does.
func forks(count, work string) string {
	return "for _ in range(" + count + "):\n if os.fork() == 0:\n  " + work + "\n  time.sleep(600)\n  os._exit(0)\ntime.sleep(600)"
}

const (
	// leaveMainThread ends only the calling thread, after which /proc/PID shows no memory and no descriptors.
	leaveMainThread = "threading.Thread(target=time.sleep, args=[600]).start(); import ctypes; " +
		"ctypes.CDLL(None).syscall(60 if os.uname().machine == 'x86_64' else 93, 0)"
	// inFlight has 250 sockets open and 200 descriptors in flight. Only with these do three processes exceed 512 MiB.
	inFlight       = "held = [socket.socketpair() for _ in range(125)]; socket.send_fds(held[0][0], [b'x'], [0] * 200)"
	mapRemovedFile = "import ctypes, tempfile; f = tempfile.TemporaryFile(); f.truncate(3 << 20); " +
		"ctypes.CDLL(None).mmap(None, 3 << 20, 1, 1, f.fileno(), None); f.close()"
	// unwaitedChildren uses CPU time that the kernel adds to no parent's.
	unwaitedChildren = `
import ctypes, signal
ctypes.CDLL(None).signal(signal.SIGCHLD, ctypes.c_void_p(1))
for _ in range(20):
    if os.fork() == 0:
        while time.process_time() < 0.6: pass
        os._exit(0)
    refusal(os.wait)
`
)

// excess is code that exceeds a total, and a part of the error that it gets.
type excess struct{ code, said string }

// serveWithTotals takes the CPU time apart, since on a slow machine the cases of other totals would use up a short one.
func (p *place) serveWithTotals(t *testing.T, knob, cpuTime string) *boxed {
	t.Helper()
	return p.serveHostile(t, knob, "start=fork", "cgroups=off", "breaker_threshold=100", "call_timeout=2m", "shared_memory=0",
		"sandbox.cpu_time="+cpuTime, "sandbox.folder_size=8MiB", "sandbox.file_size=4MiB", "limit_memory=512MiB", "limit_processes=64")
}

// wantEnded takes only a few cases, since a pool waits longer after each crash in a row.
func (b *boxed) wantEnded(t *testing.T, cases []excess) {
	t.Helper()
	for _, c := range cases {
		_, err := b.try(t, c.code)
		if errdefs.ReasonOf(err) != errdefs.WorkerCrashed || !strings.Contains(err.Error(), c.said) {
			t.Errorf("%s: got %v, want %s", c.code, err, c.said)
		}
	}
}

func TestWorkerThatExceedsATotalIsEndedAndTheErrorNamesTheKnob(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, level, knob string) {
		t.Helper()
		b := p.serveWithTotals(t, knob, "2s")
		for range 4 { // together they use more than one call may
			b.eval(t, "end = time.process_time() + 0.7\nwhile time.process_time() < end: pass")
		}
		b.wantEnded(t, []excess{
			{"while True: pass", "sandbox_cpu_time"},
			{"if os.fork() == 0:\n if os.fork() == 0:\n  while True: pass\n os._exit(0)\ntime.sleep(600)", "sandbox_cpu_time"},
			{unwaitedChildren, "sandbox_cpu_time"},
		})
		b.stop(t, syscall.SIGTERM)
		b = p.serveWithTotals(t, knob, "10m")
		b.want(t, "try: bytearray(600 << 20)\nexcept MemoryError: result = 'refused'", "refused")
		b.want(t, "result = refusal(lambda: Path('large').write_bytes(bytes(5 << 20))); os.unlink('large')", "EFBIG")
		cases := []excess{
			{forks("4", "held = b'x' * (150 << 20)"), "limit_memory"},
			{forks("3", "Path(str(os.getpid())).write_bytes(bytes(3 << 20))"), "sandbox_folder_size"},
			{forks("3", "import tempfile; f = tempfile.TemporaryFile(); f.write(bytes(3 << 20))"), "sandbox_folder_size"},
			{"os.mkdir('hidden', 0o300)\nfor n in range(3000): open(f'hidden/{n}', 'w').close()\ntime.sleep(600)", "sandbox_folder_size"},
			{"for _ in range(3000): os.mkdir('d'); os.chdir('d')\ntime.sleep(600)", "nested more than"},
		}
		if level == "landlock" {
			cases = append(cases, excess{forks("70", "pass"), "limit_processes"})
		}
		b.wantEnded(t, cases)
		b.want(t, "result = os.listdir()", "[]")
		b.stop(t, syscall.SIGTERM)
		wantFiles(t, p.dir, "tmp/*")
	})
}

// withNamespaces gives a place for the only level at which threads fail at limit_processes.
func withNamespaces(t *testing.T) *place {
	t.Helper()
	u := newPlainUser(t)
	p := u.newPlace(t)
	u.needNamespaces(t, p)
	return p
}

func TestCheckpointsAndCallsGoOnWhileToolsHaveAllProcesses(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withNamespaces(t)
	b := p.serveHostile(t, "sandbox.namespaces=required", "limit_processes=50", "slots=2", "session_durability=sync")
	b.want(t, `
try:
    for _ in range(60): threading.Thread(target=time.sleep, args=(600,), daemon=True).start()
except RuntimeError: result = 'full'`, "full")
	ann := snakepit.Session("ann")
	b.want(t, "ctx.session.memory['large'] = bytearray(20 << 20); result = 1", "1", ann) // it would be saved by a child
	b.want(t, "result = sum(t.name in ('tool-1', 'tool-loop') for t in threading.enumerate())", "2")
	if got := b.eval(t, "result = 'x' * (8 << 20)"); len(got) != 8<<20 {
		t.Errorf("the large result has %d bytes", len(got))
	}
	if _, err := b.try(t, "os._exit(3)"); errdefs.ReasonOf(err) != errdefs.WorkerCrashed {
		t.Fatalf("got %v, want a crash", err)
	}
	b.want(t, "result = len(ctx.session.memory['large']) >> 20", "20", ann)
}

func TestStartWithTooFewProcessesNamesTheKnob(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := withNamespaces(t)
	got := p.call(t, p.adapter(t, "hostile.py"), "--set", "sandbox.namespaces=required", "--set", "limit_processes=2", "evaluate", "code=pass")
	if !strings.Contains(got.stderr, "raise limit_processes") {
		t.Errorf("got %+v", got)
	}
}

func TestWhatAProcessHidesCountsForTheTotals(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, _, knob string) {
		t.Helper()
		p.serveWithTotals(t, knob, "10m").wantEnded(t, []excess{
			{forks("4", "held = b'x' * (150 << 20); "+leaveMainThread), "limit_memory"},
			{forks("3", "import tempfile; f = tempfile.TemporaryFile(); f.write(bytes(3 << 20)); "+leaveMainThread), "sandbox_folder_size"},
			{forks("3", "held = [socket.socketpair() for _ in range(300)]"), "limit_memory"},
			{forks("3", inFlight), "limit_memory"},
			{"import mmap; held = [mmap.mmap(-1, 4096) for _ in range(600)]; time.sleep(600)", "limit_memory"},
			{forks("3", mapRemovedFile), "sandbox_folder_size"},
		})
	})
}
