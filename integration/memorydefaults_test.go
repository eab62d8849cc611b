//go:build integration

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// askersHost serves askers.py on one worker, and opens the concurrent session ann with the item a.
func (p *place) askersHost(t *testing.T, set ...string) diarist {
	t.Helper()
	args := append(knobs(append(set, "slots=8")...), "--workers", "1", "--data-dir", filepath.Join(p.dir, "data"))
	d := diarist{t: t, client: dial(t, p.serve(t, p.adapter(t, "askers.py"), args...)), session: "ann", options: []snakepit.CallOption{snakepit.Concurrent()}}
	d.do("add", map[string]any{"item": "a"})
	return d
}

func (p *place) touch(t *testing.T, name string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(p.dir, name), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

// beginUntil starts a call, and returns once its worker has come to a step. The function that it returns releases that
// step, and waits for the call.
func (p *place) beginUntil(d diarist, step, tool string, args map[string]any) (finish func()) {
	d.t.Helper()
	var call sync.WaitGroup
	var err error
	call.Go(func() { err = d.try(tool, args) })
	eventually(d.t, "the step "+step, func() bool {
		_, missing := os.Stat(filepath.Join(p.dir, step+".begun"))
		return missing == nil
	})
	return func() {
		d.t.Helper()
		p.touch(d.t, step+".released")
		call.Wait()
		if err != nil {
			d.t.Fatalf("%s: %v", tool, err)
		}
	}
}

func (d diarist) killWorker() {
	d.t.Helper()
	all, err := d.client.Workers(d.t.Context(), "")
	if err == nil {
		err = d.client.KillWorker(d.t.Context(), all[0].GetId())
	}
	if err != nil {
		d.t.Fatal(err)
	}
}

// addsTo adds an item, and wants the items that the session has then, in any order.
func (d diarist) addsTo(item string, want ...string) {
	d.t.Helper()
	got, err := snakepit.Call[[]string](d.t.Context(), d.client, "add", map[string]any{"item": item}, snakepit.Session(d.session), snakepit.Idempotent())
	if want = append(want, item); err != nil || !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		d.t.Errorf("session %s has %q, error %v; want %q", d.session, got, err, want)
	}
}

func TestCallThatHasNotAskedForTheMemoryAndItsCheckpointsIgnoreEachOther(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	d := p.askersHost(t)
	finishWait := p.beginUntil(d, "wait", "wait", nil)
	d.addsTo("b", "a")
	d.do("make_slow", nil)

	p.touch(t, "pickle.held")
	finishAdd := p.beginUntil(d, "pickle", "add", map[string]any{"item": "c"})
	d.do("pid", nil)
	finishWait()
	finishAdd()

	d.killWorker()
	d.addsTo("d", "a", "b", "c")
}

func TestCheckpointWaitsForACallThatHasAskedForTheMemory(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	d := p.askersHost(t)
	finish := p.beginUntil(d, "add", "add_in_two_steps", map[string]any{"item": "b"})
	hurried := d
	hurried.options = []snakepit.CallOption{snakepit.Timeout(500 * time.Millisecond)}
	if err := hurried.try("add", map[string]any{"item": "c"}); errdefs.ReasonOf(err) != errdefs.Deadline ||
		!strings.Contains(errdefs.Of(err).Hint, "ctx.session.state, or set session_durability: async") {
		t.Errorf("a call beside half a change ends with %v", err)
	}
	d.do("pid", nil)
	finish()
	d.killWorker()
	got, err := snakepit.Call[[]string](t.Context(), d.client, "add", map[string]any{"item": "d"}, snakepit.Session("ann"), snakepit.Idempotent())
	if err != nil || !slices.Contains(got, "b") || slices.Contains(got, "half") {
		t.Errorf("the session has %q, error %v", got, err)
	}
}

func TestOverlappingCallsThatAskForTheMemoryAreAllKept(t *testing.T) {
	t.Parallel()
	d := newPlace(t).askersHost(t)
	want := []string{"a"}
	var callers sync.WaitGroup
	for caller := range 6 {
		for n := range 10 {
			want = append(want, fmt.Sprint(caller, "-", n))
		}
		callers.Go(func() {
			for n := range 10 {
				if err := d.try("add_async", map[string]any{"item": fmt.Sprint(caller, "-", n), "seconds": 0.003 * float64(caller)}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	callers.Wait()
	d.killWorker()
	d.addsTo("z", want...)
}

func TestChangeWithoutAskingIsKeptByAReloadAndOneInDoubtByAKill(t *testing.T) {
	t.Parallel()
	d := newPlace(t).askersHost(t, "checkpoint_interval=1h")
	d.do("add_by_global", map[string]any{"item": "b"})
	if err := d.client.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	d.addsTo("c", "a", "b")
	d.do("add_by_kept_session", map[string]any{"item": "d"})
	d.killWorker()
	d.addsTo("e", "a", "b", "c", "d")
}

func TestValueThatCannotBePickledTakesNoAnsweredCallWithIt(t *testing.T) {
	t.Parallel()
	d := newPlace(t).askersHost(t)
	if err := d.try("add_generator", nil); errdefs.ReasonOf(err) != errdefs.InvalidResult {
		t.Errorf("the call ends with %v", err)
	}
	if err := d.client.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	d.addsTo("b", "a")
}

func cartAt(t *testing.T, c *client.Client, session string) diarist {
	t.Helper()
	return diarist{t: t, client: c, session: session}
}

func TestWhatTheSaveHookGivesOutlivesStopsAndItsFailureKeepsTheOldWorker(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	start := func() (*server, *client.Client) {
		s := p.serve(t, p.adapter(t, "carts.py"), "--workers", "1", "--data-dir", filepath.Join(p.dir, "data"))
		return s, dial(t, s)
	}
	s, c := start()
	cartAt(t, c, "ann").addsTo("tea")
	cartAt(t, c, "bob").addsTo("glass")
	if err := c.Reload(t.Context(), "", nil); errdefs.ReasonOf(err) != errdefs.Conflict || !strings.Contains(err.Error(), "glass breaks") {
		t.Errorf("the reload ends with %v", err)
	}
	cartAt(t, c, "bob").addsTo("jam", "glass")
	have := []string{"tea"}
	for _, item := range []string{"milk", "cake"} {
		s.stop(t, syscall.SIGTERM)
		s, c = start()
		cartAt(t, c, "ann").addsTo(item, have...)
		have = append(have, item)
	}
}

func TestWhatTheSaveHookGivesOutlivesTheStopOfAWholeCluster(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	adapter := p.adapter(t, "carts.py")
	nodes := p.clusterOf(t, adapter)
	for i, node := range nodes {
		diaristOn(t, node, fmt.Sprint("s", i)).addsTo("tea")
	}
	for _, node := range slices.Backward(nodes) {
		node.stop(t, syscall.SIGTERM)
	}
	for i, name := range []string{"n1", "n2", "n3"} {
		nodes[i] = p.memberOn(t, name, seat{address: nodes[i].Address, machine: name, adapter: adapter})
	}
	for i := range nodes {
		diaristOn(t, nodes[0], fmt.Sprint("s", i)).addsTo("milk", "tea")
	}
}

func TestTokenGetsHalfOfTheStoreAndOfTheSessionsAndIdleOnesCanBeClosed(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	args := append(knobs("max_sessions=4", "max_memory_store=1MiB", "http_listen=0"), "-o", "json", "--workers", "1", "--data-dir", data)
	o := observe(t, p.serve(t, p.adapter(t, "askers.py"), args...))
	token := strings.TrimSpace(p.run(t, "--data-dir", data, "token", "create", "shop").stdout)
	c, err := client.Dial(t.Context(), strings.TrimPrefix(o.URL, "http://"), client.WithToken(token))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	large := func(fill string) map[string]any { return map[string]any{"item": strings.Repeat(fill, 300<<10)} }
	cartAt(t, c, "one").do("add", large("1"))
	if err := cartAt(t, c, "two").try("add", large("2")); errdefs.ReasonOf(err) != errdefs.SessionQuota || !strings.Contains(err.Error(), "max_memory_store") {
		t.Errorf("a checkpoint beyond the share: %v", err)
	}
	for _, err := range []error{cartAt(t, c, "three").try("pid", nil), c.CopySession(t.Context(), "one", "three")} {
		if errdefs.ReasonOf(err) != errdefs.SessionQuota {
			t.Errorf("a session beyond the share: %v", err)
		}
	}
	cartAt(t, o.Client, "own").do("add", large("3"))
	if o := p.run(t, "--data-dir", data, "status"); !strings.Contains(o.stdout+o.stderr, "for shop, 2 of the 2 sessions") {
		t.Errorf("the status: %+v", o)
	}
	if o := p.run(t, "--data-dir", data, "sessions", "close", "--idle", "1h"); o.code != 0 || o.stdout != "" {
		t.Errorf("no session has been idle for an hour: %+v", o)
	}
	if o := p.run(t, "--data-dir", data, "sessions", "close", "--idle", "1ns"); o.code != 0 || strings.Count(o.stdout, "closed") != 3 {
		t.Errorf("all sessions are idle: %+v", o)
	}
	cartAt(t, c, "three").do("pid", nil)
}
