package assembly_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restartAdapter has a tool that notes its start in a file, and ends when another file is there.
const restartAdapter = `
import os, time
from collections.abc import Iterator
from snakepit import Context, Session, resource, tool

def note(name):
    return os.path.join(os.environ["NOTES"], name)

@tool
def work(ctx: Context, job: str, before: str = "", after: str = "") -> int:
    if before:
        getattr(ctx.host, before)()
    with open(note(job + ".begun"), "a") as begun:
        print(os.getpid(), file=begun)
    while not os.path.exists(note(job + ".go")):
        time.sleep(0.01)
    if after:
        open(note(job + ".asks"), "w").close()
        getattr(ctx.host, after)()
    return os.getpid()

@tool
def add(ctx: Context, item: str) -> dict:
    items = ctx.session.memory.setdefault("items", [])
    items.append(item)
    return {"pid": os.getpid(), "items": "".join(items), "lost": ctx.session.take_loss() is not None}
`

// bufferingAdapter also has a resource that writes to the memory when it ends.
const bufferingAdapter = restartAdapter + `
class Pending(list):
    pass

@resource(scope="session")
def pending(session: Session) -> Iterator[Pending]:
    items = Pending()
    yield items
    session.memory["items"].extend(items)

@tool
def buffer(item: str, items: Pending) -> None:
    items.append(item)

@tool(batch=8)
def uncalled(item: list[str]) -> list[str]:
    return item
`

type workArgs struct {
	Job    string `json:"job"`
	Before string `json:"before"`
	After  string `json:"after"`
}

type cart struct {
	PID   int    `json:"pid"`
	Items string `json:"items"`
	Lost  bool   `json:"lost"`
}

// serviceVariable has the serviceOrder of a test binary that is to be a service.
const serviceVariable = "EMBED_TEST_SERVICE"

type serviceOrder struct {
	Adapter, DataDir string
	Set              []string
	Job              string // the id of a call that the service makes
	Inherits         int    // how many files it has from a host that it takes over from
}

func TestMain(m *testing.M) {
	if order := os.Getenv(serviceVariable); order != "" {
		if err := beService(order); err != nil {
			_, _ = fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	m.Run()
}

// beService detaches at SIGTERM, and closes its host at SIGINT.
func beService(encoded string) error {
	var o serviceOrder
	if err := json.Unmarshal([]byte(encoded), &o); err != nil {
		return err
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	cfg := assembly.Config{Adapter: o.Adapter, DataDir: o.DataDir, Set: o.Set, Serve: true}
	for i := range o.Inherits {
		cfg.Inherit = append(cfg.Inherit, os.NewFile(uintptr(3+i), "inherited"))
	}
	sp, err := assembly.Start(context.Background(), cfg)
	if err != nil {
		return err
	}
	if o.Job != "" {
		go func() {
			_ = sp.Call(context.Background(), "work", workArgs{Job: o.Job}, nil, snakepit.CallID(o.Job), snakepit.Timeout(time.Hour))
		}()
	}
	if <-signals == syscall.SIGTERM {
		err = sp.Detach()
	}
	return errors.Join(err, sp.Close())
}

// restartRig is a data directory on which hosts follow each other.
type restartRig struct {
	t     *testing.T
	cfg   assembly.Config
	notes string
}

func newRestartRig(t *testing.T, source string, set ...string) *restartRig {
	t.Helper()
	r := &restartRig{t: t, notes: t.TempDir()}
	knobs := []string{"python=" + interpreter(t), "env.NOTES=" + r.notes, "pool_size=1", "orphan_grace=1m", "shutdown_timeout=1m", "session_durability=async", "checkpoint_interval=1h"}
	r.cfg = assembly.Config{Adapter: write(t, source), DataDir: t.TempDir(), Set: append(knobs, set...)}
	t.Cleanup(func() {
		if t.Failed() { // Workers may wait for a host.
			if sp, err := assembly.Start(context.Background(), r.cfg); err == nil {
				ended, cancel := context.WithCancel(context.Background())
				cancel()
				_ = sp.Shutdown(ended)
			}
		}
	})
	return r
}

func (r *restartRig) start(set ...string) *assembly.Host {
	r.t.Helper()
	cfg := r.cfg
	cfg.Set = slices.Concat(cfg.Set, set)
	return start(r.t, cfg)
}

// startOtherCode starts a host that can't take the workers over.
func (r *restartRig) startOtherCode() *assembly.Host { return r.start("env.VERSION=2") }

func (r *restartRig) service(job string, inherited []*os.File, set ...string) *exec.Cmd {
	order, _ := json.Marshal(serviceOrder{r.cfg.Adapter, r.cfg.DataDir, slices.Concat(r.cfg.Set, set), job, len(inherited)})
	cmd := exec.CommandContext(r.t.Context(), os.Args[0])
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGINT) }
	cmd.Env, cmd.Stderr, cmd.ExtraFiles = append(os.Environ(), serviceVariable+"="+string(order)), os.Stderr, inherited
	return cmd
}

// send calls work with an id, and returns once the tool runs. The channel gets the call's error.
func (r *restartRig) send(sp snakepit.Caller, args workArgs, options ...snakepit.CallOption) <-chan error {
	r.t.Helper()
	options = append([]snakepit.CallOption{snakepit.CallID(args.Job), snakepit.Timeout(time.Hour)}, options...)
	ended := make(chan error, 1)
	go func() { ended <- sp.Call(r.t.Context(), "work", args, nil, options...) }()
	r.await(args.Job + ".begun")
	return ended
}

func (r *restartRig) await(note string) {
	r.t.Helper()
	awaitFact(r.t, note+" is there", func() bool { return !isGone(filepath.Join(r.notes, note)) })
}

func (r *restartRig) finish(job string) {
	if err := os.WriteFile(filepath.Join(r.notes, job+".go"), nil, 0o600); err != nil {
		r.t.Error(err)
	}
}

// wantResult lets a job end, and checks that it has run once.
func (r *restartRig) wantResult(sp snakepit.Caller, job string) (pid int) {
	r.t.Helper()
	r.finish(job)
	if err := snakepit.Result(r.t.Context(), sp, job, &pid); err != nil {
		r.t.Fatalf("the result of %s: %v", job, err)
	}
	if runs, err := os.ReadFile(filepath.Join(r.notes, job+".begun")); string(runs) != strconv.Itoa(pid)+"\n" {
		r.t.Errorf("%s has begun in %q, and its result is that of %d; %v", job, runs, pid, err)
	}
	return pid
}

func (r *restartRig) add(sp snakepit.Caller, session, item string) cart {
	r.t.Helper()
	got, err := snakepit.Call[cart](r.t.Context(), sp, "add", map[string]string{"item": item}, snakepit.Session(session))
	if err != nil {
		r.t.Fatal(err)
	}
	return got
}

func (r *restartRig) offer(sp *assembly.Host, name string, run func() error) {
	r.t.Helper()
	if err := snakepit.Handle(r.t.Context(), sp, name, func(context.Context, struct{}) (bool, error) { return true, run() }); err != nil {
		r.t.Fatal(err)
	}
}

func (r *restartRig) detach(sp *assembly.Host) {
	r.t.Helper()
	if err := sp.Detach(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *restartRig) wantReason(err error, want errdefs.Reason, mayHaveRun bool) {
	r.t.Helper()
	if errdefs.ReasonOf(err) != want || errdefs.MayHaveRun(err) != mayHaveRun {
		r.t.Errorf("%v; want %s, with MayHaveRun %t", err, want, mayHaveRun)
	}
}

// isReaped is false for a zombie.
func isReaped(pid int) bool { return isGone("/proc/" + strconv.Itoa(pid)) }
