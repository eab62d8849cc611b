//go:build integration && linux

package packs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/pack"
)

const counting = `from dataclasses import dataclass
from snakepit import Context, tool
VERSION = %s
@dataclass
class Tally:
    n: int = 0
@tool
def count(ctx: Context) -> int:
    tally = ctx.session.memory.setdefault("tally", Tally())
    tally.n += 1
    return tally.n
@tool
def version() -> int:
    return VERSION
`

// smallPack writes tools.pack in a moment, since it borrows the packages of the tests' Python.
func (p *place) smallPack(version string) string {
	p.Helper()
	facts := strings.Fields(p.run(program.Python(p) +
		` -c 'import sysconfig as s; print(s.get_python_version(), s.get_config_var("EXT_SUFFIX"), s.get_path("purelib"))'`))
	all, out := pack.Entries{}, filepath.Join(p.dir, "tools.pack")
	p.check(all.Add("bin", p.dir))
	p.check(all.Add("app/tools.py", p.write("source", fmt.Sprintf(counting, version))))
	p.check(all.Add("lib/python"+facts[0]+"/site-packages/sdk.pth", p.write("sdk", fmt.Sprintf("import site; site.addsitedir(%q)\n", facts[2]))))
	m := pack.Manifest{Adapter: "tools.py", Platform: pack.ThisPlatform, Loader: "/bin/sh", Python: pack.Python{ABI: facts[1]}}
	p.check(pack.Write(p.Context(), out, m, all, func(int64) {}))
	return out
}

func (p *place) start(cfg embed.Config) *embed.Host {
	p.Helper()
	cfg.Set = append(cfg.Set, "python="+program.Python(p), "environment_dir="+p.dir+"/cache", "queue_timeout=25s")
	h, err := embed.Start(p.Context(), cfg)
	p.check(err)
	p.Cleanup(func() { p.check(h.Close()) })
	return h
}

func (p *place) wantVersion(h *embed.Host, want int) {
	p.Helper()
	if got, err := snakepit.Call[int](p.Context(), h, "version", nil); got != want {
		p.Errorf("the version is %d, %v, want %d", got, err, want)
	}
}

// countInSessions calls until stop, and checks each count. Each session has had a call when it returns.
func (p *place) countInSessions(h *embed.Host) (stop func()) {
	var stopped atomic.Bool
	var callers sync.WaitGroup
	for i := range 4 {
		count := func(want int) {
			if got, err := snakepit.Call[int](p.Context(), h, "count", nil, snakepit.Session(fmt.Sprint("s", i))); got != want {
				p.Errorf("session %d counts %d, %v, want %d", i, got, err, want)
			}
		}
		count(1)
		callers.Go(func() {
			n := 2
			for ; !stopped.Load() && !p.Failed(); n++ {
				count(n)
			}
			count(n)
		})
	}
	return func() {
		stopped.Store(true)
		callers.Wait()
	}
}

func TestNewerPackIsReloadedUnderCalls(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.smallPack("1")
	h := p.start(embed.Config{File: p.write("a.yaml", "adapter: tools.pack\npool_size: 2\nstart: fork\n")})
	defer p.countInSessions(h)()
	p.smallPack("2")
	p.check(h.Reload(t.Context(), "", nil))
	p.wantVersion(h, 2)
	for want, spoil := range map[string]func(){
		"ZeroDivisionError": func() { p.smallPack("1/0") },
		"no such file":      func() { p.check(os.Remove(p.smallPack("9"))) },
		"cut short":         func() { p.check(os.Truncate(p.smallPack("9"), 600)) },
	} {
		spoil()
		if err := h.Reload(t.Context(), "", nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
		p.wantVersion(h, 2)
	}
	p.smallPack("3")
	_, err := h.ReloadConfig(t.Context())
	p.check(err)
	p.wantVersion(h, 3)
}

func TestWatchedPackIsReloaded(t *testing.T) {
	t.Parallel()
	p, reloaded := newPlace(t), make(chan error, 8)
	h := p.start(embed.Config{Adapter: p.smallPack("1"), Workers: 1, Watch: true, OnReload: func(_ string, err error) { reloaded <- err }})
	p.smallPack("2")
	p.check(<-reloaded)
	p.wantVersion(h, 2)
}

func TestAdapterRunsFromAFileSystemWithItsModulesAndData(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	code := fstest.MapFS{
		"app/tools.py":         {Data: []byte("import shop\n" + fmt.Sprintf(counting, "shop.N"))},
		"app/shop/__init__.py": {Data: []byte("import pathlib\nN = int(pathlib.Path(__file__).with_name('n').read_text())\n")},
		"app/shop/n":           {Data: []byte("7")},
	}
	p.wantVersion(p.start(embed.Config{FS: code, Adapter: "./app/tools.py", Workers: 1}), 7)
	if err := embed.Check(embed.Config{FS: code, Adapter: "tools.py"}); err == nil || !strings.Contains(err.Error(), "Config.FS lacks the adapter") {
		t.Errorf("a wrong path gives %v", err)
	}
}

func TestModuleNamedPackIsStillAModule(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("shop/pack.py", fmt.Sprintf(counting, "4"))
	p.wantVersion(p.start(embed.Config{File: p.write("a.yaml", "adapter: shop.pack\npool_size: 1\n")}), 4)
}
