//go:build integration && linux

package integration_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (r *restartable) named(tool, id string, more ...string) []string {
	return append([]string{"call", tool, "runs=" + r.runs, "name=" + id, "--id", id}, more...)
}

func (r *restartable) wantRefusal(t *testing.T, want errdefs.Reason, args []string) {
	t.Helper()
	if out := r.run(t, args...); !strings.Contains(out.stderr, string(want)) {
		t.Errorf("%v: want %s, got %+v", args, want, out)
	}
}

func TestIDOutlivesAStopOfItsHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for knob, want := range map[string]string{"": "the first result", "results_on_disk=false max_call_ids=2": "unknown", "results_on_disk=false call_ids=memory": "a second run"} {
		r := newRestartable(t, "lasting.py", strings.Fields("pool_size=1 "+knob)...)
		first := r.must(t, r.named("work", "a")...)
		r.host.stop(t, syscall.SIGTERM)
		r.start(t)
		again, got := r.run(t, r.named("work", "a")...), ""
		switch {
		case r.counts()["a"] == 2:
			got = "a second run"
		case strings.TrimSpace(again.stdout) == strings.TrimSpace(first):
			got = "the first result"
		case strings.Contains(again.stderr, "outcome_unknown"):
			got = "unknown"
			r.must(t, r.named("work", "b")...)
			r.wantRefusal(t, errdefs.RateLimited, r.named("work", "c"))
			if err := r.Call(t.Context(), "work", map[string]any{"runs": r.runs, "name": "b"}, nil, snakepit.CallID("b")); err != nil {
				t.Errorf("a known id at the limit: %v", err)
			}
		}
		if got != want {
			t.Errorf("with %s: want %s, got %+v", knob, want, again)
		}
		r.wantRefusal(t, errdefs.Conflict, r.named("work", "a", "seconds=1"))
		r.host.stop(t, syscall.SIGTERM)
	}
}

func TestResultFollowsACrashAReloadAndAnUpgrade(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=1")
	first := r.must(t, r.named("work", "a")...)
	r.crash(t)
	r.must(t, "reload")
	r.must(t, "upgrade")
	defer r.must(t, "stop")
	if again := r.must(t, r.named("work", "a")...); again != first {
		t.Errorf("first %s, then %s", first, again)
	}
	r.wantRefusal(t, errdefs.Conflict, r.named("work", "a", "seconds=1"))
}

func TestRefusedArgumentsFreeTheIDUnlessTheToolHasBegun(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=2")
	call := func(tool, id string, name any) errdefs.Reason {
		return errdefs.ReasonOf(r.Call(t.Context(), tool, map[string]any{"runs": r.runs, "name": name}, nil, snakepit.CallID(id)))
	}
	got := []errdefs.Reason{call("work", "a", 1), call("none", "a", "a"), call("work", "a", "a"), call("work", "b", 1), call("regret", "c", "c")}
	r.crash(t)
	r.must(t, r.named("work", "a")...)
	r.must(t, r.named("work", "b")...)
	r.wantRefusal(t, errdefs.InvalidArguments, r.named("regret", "c"))
	if want := "[invalid_arguments tool_not_found  invalid_arguments invalid_arguments]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
	r.wantOneRunEach(t, 3)
	r.host.stop(t, syscall.SIGTERM)
}

func TestOnlyACancelStopsACallWithAnID(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	r, at := &restartable{place: p, runs: filepath.Join(p.dir, "runs")}, seat{adapter: p.adapter(t, "lasting.py"), address: "127.0.0.1:0", more: knobs("slots=8")}
	owner := p.memberOn(t, "n0", at)
	forwarder := p.memberOn(t, "n1", at, owner)
	// start returns once the tool runs on the owner.
	start := func(id string, via *member) (signal func(syscall.Signal)) {
		p.must(t, "call", "work", "runs=/dev/null", "name=open", "--session", id, "--host", owner.Address)
		p.must(t, "sessions", "move", id, owner.ID, "--host", via.Address)
		cmd := p.command(t.Context(), r.named("gated", id, "--session", id, "--timeout", "5m", "--host", via.Address)...)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		r.awaitRun(t, id)
		return func(sig syscall.Signal) {
			_ = cmd.Process.Signal(sig)
			_ = cmd.Wait()
		}
	}
	for i, via := range []*member{owner, forwarder} {
		start(fmt.Sprint("killed", i), via)(syscall.SIGKILL)
		start(fmt.Sprint("interrupted", i), via)(syscall.SIGINT)
		r.awaitRun(t, fmt.Sprint("interrupted", i, "-ended"))
	}
	signal := start("forwarded", forwarder)
	forwarder.killWhole(t)
	signal(syscall.SIGKILL)
	r.openGate(t)
	for _, id := range []string{"killed0", "killed1", "forwarded"} {
		p.must(t, "result", id, "--host", owner.Address)
	}
	owner.stop(t, syscall.SIGTERM)
}

func TestQueuedIDGoesOnWhenItsFirstCallerLeaves(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=1")
	blocker := r.gated(t.Context(), t, "blocker", 0)
	first := r.command(t.Context(), r.named("work", "a", "--timeout", "5m")...)
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the call waits", func() bool {
		st, _ := r.Status(t.Context())
		return st.GetPools()[0].GetQueued() == 1
	})
	_ = first.Process.Kill()
	_ = first.Wait()
	r.openGate(t)
	_, _ = blocker()
	r.must(t, "result", "a")
	r.host.stop(t, syscall.SIGTERM)
}

func TestCallsOutliveTheirNodeWhileTheMajorityIsAway(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	r, adapter := &restartable{place: p, runs: filepath.Join(p.dir, "runs")}, p.adapter(t, "lasting.py")
	var all []*member
	start := func(i int, address string) *member {
		more := knobs("orphan_grace=60", "stop_after=1m", "rehome_after=1m", "slots=4")
		return p.memberOn(t, fmt.Sprint("n", i), seat{adapter: adapter, machine: fmt.Sprint(i), address: address, more: more}, all...)
	}
	for i := range 3 {
		all = append(all, start(i, program.FreeAddress(t)))
	}
	eventually(t, "three voters", func() bool { return p.clusterOn(t, "n0").voters() == 3 })
	r.Client = dialed(t, all[2].Address)
	var calls []func() (string, error)
	for name, option := range map[string]snakepit.CallOption{"plain": snakepit.Session(""), "session": snakepit.Session("s"), "named": snakepit.CallID("a")} {
		calls = append(calls, r.gated(context.Background(), t, name, 0, option))
	}
	p.must(t, "call", "work", "runs=/dev/null", "name=open", "--session", "far", "--host", all[1].Address)
	forwarder := &restartable{place: p, runs: r.runs, Client: dialed(t, decode[struct{ Socket string }](t, all[0].ready).Socket)}
	calls = append(calls, forwarder.gated(context.Background(), t, "forwarded", 0, snakepit.Session("far"), snakepit.CallID("b")))
	all[1].stop(t, syscall.SIGKILL)
	all[2].stop(t, syscall.SIGKILL)
	eventually(t, "no_quorum", func() bool {
		return strings.Contains(p.run(t, "call", "none", "--id", "new", "--host", all[0].Address).stderr, "no_quorum")
	})
	for _, i := range []int{2, 1} {
		all[i] = start(i, all[i].Address)
	}
	r.openGate(t)
	for _, call := range calls {
		if _, err := call(); err != nil {
			t.Error(err)
		}
	}
	r.wantOneRunEach(t, 2*len(calls))
	for _, m := range all {
		m.stop(t, syscall.SIGTERM)
	}
}

func TestIDsFromATimeWithoutClaimsAreClaimed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=1", "call_ids=memory", "results_on_disk=false")
	gathered := r.named("count", "a", "seconds=0", "n=2")
	r.must(t, gathered...)
	r.args[slices.Index(r.args, "call_ids=memory")] = "call_ids=registry"
	r.crash(t)
	r.wantRefusal(t, errdefs.Conflict, append(gathered, "--stream"))
	r.host.stop(t, syscall.SIGTERM)
	r.start(t)
	r.wantRefusal(t, errdefs.OutcomeUnknown, gathered)
	r.wantRefusal(t, errdefs.OutcomeUnknown, append(gathered, "--session", "s", "--availability", "local"))
	r.host.stop(t, syscall.SIGTERM)
}

func TestForwardedStreamWithAnIDOutlivesItsNode(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	readThroughARestart(t)
	readThroughARestart(t, snakepit.Idempotent())
}

func readThroughARestart(t *testing.T, options ...snakepit.CallOption) {
	t.Helper()
	p := newPlace(t)
	r, adapter := &restartable{place: p, runs: filepath.Join(p.dir, "runs")}, p.adapter(t, "lasting.py")
	// The client of a node without resume_calls leaves the resuming to that node, as HTTP clients do.
	entry := p.memberOn(t, "n0", seat{adapter: adapter, machine: "a", address: program.FreeAddress(t), more: knobs("resume_calls=false")})
	at := seat{adapter: adapter, machine: "b", address: program.FreeAddress(t), more: knobs("orphan_grace=60", "stop_after=1m", "rehome_after=1m")}
	owner := p.memberOn(t, "n1", at, entry)
	p.must(t, "call", "work", "runs=/dev/null", "name=open", "--session", "s", "--host", owner.Address)
	r.Client = dialed(t, decode[struct{ Socket string }](t, entry.ready).Socket)
	n, args := 0, map[string]any{"runs": r.runs, "name": "a", "seconds": 2, "n": 20}
	for chunk, err := range r.Stream(t.Context(), "count", args, append(options, snakepit.Session("s"), snakepit.CallID("a"))...) {
		var got struct {
			I int `json:"i"`
		}
		if err != nil || chunk.Decode(&got) != nil || got.I != n {
			t.Fatalf("chunk %d is %v: %v", n, got, err)
		}
		n++
		if n == 2 {
			owner.stop(t, syscall.SIGKILL)
			owner = p.memberOn(t, "n1", at, entry)
		}
	}
	if n != 20 {
		t.Errorf("%d chunks", n)
	}
	r.wantOneRunEach(t, 1)
	owner.stop(t, syscall.SIGTERM)
	entry.stop(t, syscall.SIGTERM)
}

func TestDeadlineBeforeTheToolBeginsLeavesTheIDFree(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=1", "prefetch=2")
	busy := r.gated(t.Context(), t, "busy", 0)
	args, patient := map[string]any{"runs": r.runs, "name": "a"}, make(chan error, 1)
	time.AfterFunc(300*time.Millisecond, func() { patient <- r.Call(t.Context(), "work", args, nil, snakepit.CallID("a")) })
	err := r.Call(t.Context(), "work", args, nil, snakepit.CallID("a"), snakepit.Timeout(time.Second))
	if errdefs.ReasonOf(err) != errdefs.Deadline {
		t.Errorf("behind another call: %v", err)
	}
	r.openGate(t)
	if _, err := busy(); err != nil {
		t.Error(err)
	}
	if err := <-patient; err != nil || r.counts()["a"] != 1 {
		t.Errorf("a caller with more time: %v, after the runs %v", err, r.counts())
	}
	r.host.stop(t, syscall.SIGTERM)
}

func TestIDInMemoryKnowsItsArgumentsAfterACrash(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=1", "call_ids=memory")
	calls := [][]string{r.named("work", "a"), r.named("count", "b", "n=1", "--stream")}
	for _, call := range calls {
		r.must(t, append(call, "seconds=0")...)
	}
	r.crash(t)
	for _, call := range calls {
		r.wantRefusal(t, errdefs.Conflict, append(call, "seconds=0.1"))
		r.must(t, append(call, "seconds=0")...)
	}
	r.wantOneRunEach(t, 2)
	r.host.stop(t, syscall.SIGTERM)
}

func TestStreamIsNeverContinuedByAnotherRun(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=1")
	next, stop := iter.Pull2(r.Stream(t.Context(), "pids", map[string]any{"runs": r.runs, "name": "a"}, snakepit.CallID("a")))
	defer stop()
	chunk, err, _ := next()
	var worker int
	if err := errors.Join(err, chunk.Decode(&worker)); err != nil {
		t.Fatal(err)
	}
	r.host.stop(t, syscall.SIGKILL)
	if err := syscall.Kill(worker, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	r.openGate(t)
	r.start(t)
	r.must(t, r.named("pids", "a", "--stream")...)
	r.crash(t) // Now only the worker knows which run it has.
	if _, err, _ := next(); errdefs.ReasonOf(err) != errdefs.OutcomeUnknown || !strings.Contains(err.Error(), "has run again") {
		t.Errorf("the second chunk: %v", err)
	}
	r.host.stop(t, syscall.SIGTERM)
}
