//go:build integration && linux

package integration_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// forks runs work in a bounded number of children, which then wait, as their parent does.
func forks(count, work string) string {
	return "for _ in range(" + count + "):\n if os.fork() == 0:\n  " + work + "\n  time.sleep(600)\n  os._exit(0)\ntime.sleep(600)"
}

func TestWorkerThatExceedsATotalIsEndedAndTheErrorNamesTheKnob(t *testing.T) {
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, level, knob string) {
		t.Helper()
		b := p.serveHostile(t, knob, "start=fork", "cgroups=off", "breaker_threshold=100", "call_timeout=2m", "shared_memory=0",
			"sandbox.cpu_time=2s", "sandbox.folder_size=8MiB", "sandbox.file_size=4MiB", "limit_memory=512MiB", "limit_processes=64")
		b.want(t, "try: bytearray(600 << 20)\nexcept MemoryError: result = 'refused'", "refused")
		b.want(t, "result = refusal(lambda: Path('large').write_bytes(bytes(5 << 20))); os.unlink('large')", "EFBIG")
		for range 4 { // together they use more than one call may
			b.eval(t, "end = time.process_time() + 0.7\nwhile time.process_time() < end: pass")
		}
		cases := []struct{ code, said string }{
			{"while True: pass", "sandbox_cpu_time"},
			{"if os.fork() == 0:\n if os.fork() == 0:\n  while True: pass\n os._exit(0)\ntime.sleep(600)", "sandbox_cpu_time"},
			{forks("4", "held = b'x' * (150 << 20)"), "limit_memory"},
			{forks("3", "Path(str(os.getpid())).write_bytes(bytes(3 << 20))"), "sandbox_folder_size"},
			{forks("3", "import tempfile; f = tempfile.TemporaryFile(); f.write(bytes(3 << 20))"), "sandbox_folder_size"},
			{"os.mkdir('hidden', 0o300)\nfor n in range(3000): open(f'hidden/{n}', 'w').close()\ntime.sleep(600)", "sandbox_folder_size"},
			{"for _ in range(3000): os.mkdir('d'); os.chdir('d')\ntime.sleep(600)", "nested more than"},
		}
		if level == "landlock" {
			cases = append(cases, struct{ code, said string }{forks("70", "pass"), "limit_processes"})
		}
		for _, c := range cases {
			_, err := b.try(t, c.code)
			if errdefs.ReasonOf(err) != errdefs.WorkerCrashed || !strings.Contains(err.Error(), c.said) {
				t.Errorf("%s: got %v, want %s", c.code, err, c.said)
			}
		}
		b.want(t, "result = os.listdir()", "[]")
		b.stop(t, syscall.SIGTERM)
		wantFiles(t, p.dir, "tmp/*")
	})
}
