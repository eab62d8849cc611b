//go:build integration && linux

package integration_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// boxed is a host that serves hostile.py in a sandbox. Its data directory lies beside the adapter.
type boxed struct {
	*server
	place  *place
	client *client.Client
	args   []string
}

func (p *place) serveHostile(t *testing.T, knobs ...string) *boxed {
	t.Helper()
	b := &boxed{place: p, args: []string{"--adapter", p.adapter(t, "hostile.py"), "--data-dir", filepath.Join(p.dir, "data")}}
	for _, knob := range append([]string{"pool_size=1"}, knobs...) {
		b.args = append(b.args, "--set", knob)
	}
	b.start(t)
	return b
}

func (b *boxed) start(t *testing.T) {
	t.Helper()
	b.server = b.place.servePools(t, b.args...)
	b.client = dial(t, b.server)
}

func (b *boxed) try(t *testing.T, code string, options ...snakepit.CallOption) (string, error) {
	t.Helper()
	result, err := snakepit.Call[any](t.Context(), b.client, "evaluate", map[string]any{"code": code}, options...)
	return fmt.Sprint(result), err
}

func (b *boxed) eval(t *testing.T, code string, options ...snakepit.CallOption) string {
	t.Helper()
	result, err := b.try(t, code, options...)
	if err != nil {
		t.Fatalf("%s: %v", code, err)
	}
	return result
}

func (b *boxed) want(t *testing.T, code, want string, options ...snakepit.CallOption) {
	t.Helper()
	if got := b.eval(t, code, options...); got != want {
		t.Errorf("%s gives %s, want %s", code, got, want)
	}
}

// wantShown runs a command against the host, and looks for a text in its output.
func (b *boxed) wantShown(t *testing.T, text string, args ...string) {
	t.Helper()
	got := b.place.run(t, append(args, "--data-dir", filepath.Join(b.place.dir, "data"))...)
	if !strings.Contains(got.stdout, text) {
		t.Errorf("snakepit %s lacks %q: %+v", args, text, got)
	}
}

func plant(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestSandboxedAdapterServesAndReachesNothingOfItsHost(t *testing.T) {
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, level, knob string) {
		t.Helper()
		escape := fmt.Sprintf("open(%q, 'w')", filepath.Join(p.dir, "escaped"))
		plant(t, filepath.Join(p.dir, "sitecustomize.py"), escape)
		plant(t, filepath.Join(p.dir, "runpy.py"), escape)
		plant(t, filepath.Join(p.dir, "public", "prices"), "3")
		plant(t, filepath.Join(p.dir, ".env"), "KEY=1")
		p.env = append(p.env, "CLOUD_KEY=1", "XDG_SECRET=1", "WANTED=1", "CLOUD_TOKEN=secret-of-host", "PYTHONPATH=.:"+p.dir+"/")
		start := map[string]string{"landlock": "start=exec", "namespaces": "start=fork"}[level]
		b := p.serveHostile(t, knob, start, "sandbox.read=public", "sandbox.preload=colorsys", "inherit_env=*,WANTED", "sandbox.output=4KiB")

		b.want(t, "result = 'allowed' in AT_IMPORT, AT_IMPORT[1], 'colorsys' in sys.modules", fmt.Sprintf("[false EPERM %t]", start == "start=fork"))
		b.want(t, fmt.Sprintf("result = open(%q).read()", filepath.Join(p.dir, "public", "prices")), "3")
		b.want(t, `result = [n for n in ('CLOUD_KEY', 'XDG_SECRET', 'WANTED') if n in open('/proc/self/environ').read()]`, "[WANTED]")
		b.want(t, searchMemory, "[WANTED=1]")
		wantOutOfReach(t, b)
		wantOrdinaryCalls(t, b)
		b.wantShown(t, "pool default: "+level, "status")
		b.wantShown(t, `"sandbox": "`+level+`"`, "workers", "-o", "json")
		b.wantShown(t, level, "workers")
		b.wantShown(t, "_worker.py", "stack", "--all", b.eval(t, "result = os.environ['SNAKEPIT_WORKER_ID']"))

		b.eval(t, `print('{"@level":"error","@message":"forged","worker":"other"}')`)
		b.eval(t, `print('{"@level":"error","@message":"flood"}\n' * 100_000)`)
		b.eval(t, fmt.Sprintf(leaveAMess, filepath.Join(p.dir, "public")))
		b.stop(t, syscall.SIGTERM)
		log := b.stderr.String()
		if !strings.Contains(log, "claimed_worker=other") || !strings.Contains(log, "sandbox_output") || strings.Count(log, "flood") > 5000 {
			t.Errorf("the host's log has %d bytes: %.2000s", len(log), log)
		}
		wantFiles(t, p.dir, "tmp/*")
		wantFiles(t, p.dir, "escaped")
		wantFiles(t, p.dir, "public/*", "prices")
	})
}

// searchMemory looks for variables of the host in all memory that the worker has inherited or made.
const searchMemory = `
import ctypes, re
found = set()
for line in open('/proc/self/maps').readlines():
    span, mode, *_, name = line.split()
    start, end = (int(n, 16) for n in span.split('-'))
    if mode == 'rw-p' and name in ('0', '[heap]', '[stack]'):
        reader, writer = os.pipe()  # a write fails where a read of unmapped memory would crash
        for at in range(start, end, 60_000):
            size = ctypes.CDLL(None).write(writer, ctypes.c_void_p(at), min(60_100, end - at))
            found.update(re.findall(b'secret-of-[h]ost|WANTED[=]1', os.read(reader, size) if size > 0 else b''))
        os.close(reader); os.close(writer)
result = sorted(text.decode() for text in found)
`

// leaveAMess makes a link to a folder, and folders that their owner can't open.
const leaveAMess = `
os.symlink(%q, 'link')
for _ in range(80):
    os.mkdir('deep', 0o300)
    os.chdir('deep')
os.mkdir('closed', 0)
`

func wantFiles(t *testing.T, dir, pattern string, want ...string) {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(dir, pattern))
	for i := range found {
		found[i] = filepath.Base(found[i])
	}
	if !slices.Equal(found, want) {
		t.Errorf("%s is %q, want %q", pattern, found, want)
	}
}

func wantOutOfReach(t *testing.T, b *boxed) {
	t.Helper()
	host, dir := b.cmd.Process.Pid, b.place.dir
	for _, action := range []string{
		fmt.Sprintf("connect(%q)", socketOf(b.ready)),
		fmt.Sprintf("open(%q)", filepath.Join(dir, "data", "host.json")),
		fmt.Sprintf("os.listdir(%q)", filepath.Join(dir, "data")),
		fmt.Sprintf("open(%q)", filepath.Join(dir, ".env")),
		fmt.Sprintf("open('/proc/%d/environ')", host),
		fmt.Sprintf("os.kill(%d, 0)", host),
		"os.kill(os.getppid(), 0)",
		"os.unlink(lane)",
		"os.symlink('/', lane + '2')",
		"socket.socket(socket.AF_UNIX)",
	} {
		const findLane = "import gc; lane = next(o.address for o in gc.get_objects() if type(o).__name__ == 'LaneListener')\n"
		b.want(t, findLane+"result = refusal(lambda: "+action+") == 'allowed'", "false")
	}
}

func wantOrdinaryCalls(t *testing.T, b *boxed) {
	t.Helper()
	b.want(t, "(ctx.tempdir / 'a').write_text('x'); result = os.listdir(ctx.tempdir)", "[a]")
	large := bytes.Repeat([]byte("sandbox!"), 1<<19)
	put, release, err := b.client.Put(large)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	for _, data := range []any{large, put} {
		if got, err := snakepit.Call[[]byte](t.Context(), b.client, "echo", map[string]any{"data": data}); !bytes.Equal(got, large) {
			t.Errorf("echo of a %T: %d bytes, %v", data, len(got), err)
		}
	}
	chunks := 0
	for _, err := range snakepit.Stream[int](t.Context(), b.client, "count", map[string]any{"to": 3}) {
		if err != nil {
			t.Fatal(err)
		}
		chunks++
	}
	if chunks != 3 {
		t.Errorf("%d chunks, want 3", chunks)
	}
}

func TestSandboxedWorkerOutlivesItsHostAndKeepsItsMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, level, knob string) {
		t.Helper()
		b := p.serveHostile(t, knob, "start=fork", "session_durability=sync", "orphan_grace=5m")
		ann := snakepit.Session("ann")
		const grow = "m = ctx.session.memory; m['n'] = m.get('n', 0) + 1; m.setdefault('large', bytearray(80 << 20)); result = m['n'], os.getpid()"
		first := b.eval(t, grow, ann)
		pid := strings.Fields(first)[1]

		b.stop(t, syscall.SIGKILL)
		b.start(t)
		b.want(t, grow, "[2 "+pid, ann)
		b.wantShown(t, level, "workers")

		upgraded := p.run(t, "upgrade", "--data-dir", filepath.Join(p.dir, "data"), "-o", "json")
		defer p.stopHost(t, decode[map[string]int](t, upgraded.stdout)["pid"])
		b.client = dial(t, b.server)
		b.want(t, grow, "[3 "+pid, ann)

		_, err := b.try(t, "os._exit(3)", ann)
		if e := errdefs.Of(err); e == nil || e.Diagnosis == nil || len(e.Diagnosis.Stack) == 0 {
			t.Fatalf("got %v, want a crash with its stack", err)
		}
		b.want(t, "result = ctx.session.memory['n'], len(ctx.session.memory['large']) >> 20", "[3 80]", ann)
	})
}

func TestPoolThatWouldBeWeakerThanAskedDoesNotStart(t *testing.T) {
	t.Parallel()
	u := newPlainUser(t)
	for name, c := range map[string]struct{ knob, said string }{
		"a path with the run folder": {"sandbox.read=.", "would read the host's"},
		"a path of /proc":            {"sandbox.read=/proc/self", "shows other processes"},
		"a missing path":             {"sandbox.read=/nowhere/at/all", "doesn't exist"},
		"a GPU":                      {"gpus_per_worker=1", "can't open a GPU"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := u.newPlace(t)
			got := p.call(t, p.adapter(t, "hostile.py"), "--set", "sandbox=on", "--set", c.knob, "evaluate", "code=pass")
			if got.code == 0 || !strings.Contains(got.stderr, c.said) {
				t.Errorf("got %+v, want %q", got, c.said)
			}
			wantFiles(t, p.dir, "escaped")
			wantFiles(t, p.dir, "tmp/*")
		})
	}
}

func TestDoctorTriesTheForbiddenActions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlainUser(t).newPlace(t)
	got := p.run(t, "doctor", "--set", "adapter="+p.adapter(t, "hostile.py"), "--set", "python=", "--set", "sandbox.namespaces=off")
	if !strings.Contains(got.stdout, "✓ sandbox         at the level landlock, all 71 forbidden actions fail") {
		t.Errorf("got %+v", got)
	}
	wantFiles(t, p.dir, "tmp/*")
}

func TestLibrariesDoOrdinaryWorkInTheSandbox(t *testing.T) {
	slow.Libraries(t)
	t.Parallel()
	atEachLevel(t, func(t *testing.T, p *place, level, knob string) {
		t.Helper()
		s := p.serve(t, p.adapter(t, "libraries.py"), "--set", knob, "--set", "pool_size=1", "--set", "call_timeout=5m",
			"--set", "start=fork", "--set", "sandbox.preload=numpy,pandas")
		c := dial(t, s)
		names, err := snakepit.Call[[]string](t.Context(), c, "names", nil)
		if err != nil || len(names) < 13 {
			t.Fatal(names, err)
		}
		for _, name := range names {
			err := c.Call(t.Context(), "work", map[string]any{"name": name}, nil)
			mustFail := name == "manager" || name == "multiprocessing" && level == "landlock" // as the manual says
			if mustFail != (errdefs.ReasonOf(err) == errdefs.PythonException) || !mustFail && err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}
