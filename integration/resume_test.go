//go:build integration && linux

package integration_test

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restartable is a host with a client that outlives it.
type restartable struct {
	*place
	*client.Client

	host *server
	args []string
	runs string
}

func newRestartable(t *testing.T, adapter string, set ...string) *restartable {
	t.Helper()
	p := newPlace(t)
	r := &restartable{place: p, runs: filepath.Join(p.dir, "runs"), args: []string{p.adapter(t, adapter), "-o", "json"}}
	for _, pair := range append(set, "orphan_grace=60", "queue_timeout=5m") {
		r.args = append(r.args, "--set", pair)
	}
	r.start(t)
	r.Client = dialed(t, decode[struct{ Socket string }](t, r.host.ready).Socket)
	return r
}

func dialed(t *testing.T, target string) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), target, asOperator(t, target)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (r *restartable) start(t *testing.T) {
	t.Helper()
	r.host = r.serve(t, r.args[0], r.args[1:]...)
}

func (r *restartable) crash(t *testing.T) {
	t.Helper()
	r.host.stop(t, syscall.SIGKILL)
	r.start(t)
}

func (r *restartable) counts() map[string]int {
	text, _ := os.ReadFile(r.runs)
	all := map[string]int{}
	for name := range strings.FieldsSeq(string(text)) {
		all[name]++
	}
	return all
}

func (r *restartable) awaitRun(t *testing.T, name string) {
	t.Helper()
	eventually(t, name, func() bool { return r.counts()[name] > 0 })
}

func (r *restartable) openGate(t *testing.T) {
	t.Helper()
	if err := os.WriteFile(r.runs+".open", nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

// gated returns once the tool runs.
func (r *restartable) gated(ctx context.Context, t *testing.T, name string, size int, opts ...snakepit.CallOption) func() (string, error) {
	t.Helper()
	var out string
	done := make(chan error, 1)
	go func() {
		done <- r.Call(ctx, "gated", map[string]any{"runs": r.runs, "name": name, "size": size}, &out, append([]snakepit.CallOption{snakepit.Timeout(2 * time.Minute)}, opts...)...)
	}()
	r.awaitRun(t, name)
	return func() (string, error) { err := <-done; return out, err }
}

// timed makes a call or a stream, and says how long after the tool's end the caller had all of it.
func (r *restartable) timed(ctx context.Context, name string, seconds float64, stream bool, opts ...snakepit.CallOption) (late time.Duration, err error) {
	var got struct {
		Name  string  `json:"name"`
		I     int     `json:"i,omitempty"`
		Ended float64 `json:"ended,omitempty"`
	}
	const chunks = 200
	args, n := map[string]any{"runs": r.runs, "name": name, "seconds": seconds}, 0
	if opts = append(opts, snakepit.Timeout(5*time.Minute)); stream {
		args["n"] = chunks
		for chunk, err := range r.Stream(ctx, "count", args, opts...) {
			if err != nil {
				return 0, err
			}
			if chunk.Decode(&got) != nil || got.I != n {
				return 0, fmt.Errorf("chunk %d is %+v", n, got)
			}
			n++
		}
	} else if err := r.Call(ctx, "work", args, &got, opts...); err != nil {
		return 0, err
	}
	if got.Name != name || stream && n != chunks {
		return 0, fmt.Errorf("%d chunks, and %+v", n, got)
	}
	return time.Since(time.UnixMicro(int64(got.Ended * 1e6))), nil
}

// underLoad has ten callers on six slots while fault runs again and again. Four make long calls.
func (r *restartable) underLoad(t *testing.T, fault func()) {
	t.Helper()
	var callers sync.WaitGroup
	var over atomic.Bool
	var calls atomic.Int64
	var latest [10]time.Duration
	longest := min(float64(program.Rounds(5))/5, 60)
	for i := range latest {
		callers.Go(func() {
			dice := rand.New(rand.NewPCG(16, uint64(i)))
			for n := 0; !over.Load(); n++ {
				seconds, session := 0.0, ""
				if i < 4 {
					seconds = 0.1 * math.Pow(10*longest, dice.Float64())
				}
				if i%3 == 0 {
					session = fmt.Sprint("s", i)
				}
				late, err := r.timed(t.Context(), fmt.Sprint(i, "-", n), seconds, i < 2, snakepit.Session(session))
				switch {
				case err == nil:
					latest[i] = max(latest[i], late)
					calls.Add(1)
				case errdefs.ReasonOf(err) == errdefs.HostUnreachable && !errdefs.MayHaveRun(err):
					<-time.After(10 * time.Millisecond) // there was no host to take it
				default:
					t.Errorf("call %d-%d: %v", i, n, err)
				}
			}
		})
	}
	end := func() { over.Store(true); callers.Wait() }
	defer end()
	dice := rand.New(rand.NewPCG(16, 99))
	for range program.Rounds(5) {
		next := calls.Load() + 20 + dice.Int64N(200)
		eventually(t, "calls go on", func() bool { return calls.Load() > next })
		fault()
	}
	end()
	r.wantOneRunEach(t, int(calls.Load()))
	t.Logf("%d faults, %d calls; each caller's latest result after its tool's end: %v", program.Rounds(5), calls.Load(), latest)
}

func (r *restartable) wantOneRunEach(t *testing.T, calls int) {
	t.Helper()
	all := r.counts()
	for name, n := range all {
		if n != 1 {
			t.Errorf("%s ran %d times", name, n)
		}
	}
	if len(all) != calls {
		t.Errorf("%d calls ran, and %d gave results", len(all), calls)
	}
}

func TestCallsOutliveAHostThatIsKilled(t *testing.T) {
	t.Parallel()
	for name, set := range map[string][]string{"one slot": {"pool_size=6"}, "threads over gRPC": {"pool_size=2", "slots=3", "lane=grpc"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRestartable(t, "lasting.py", set...)
			r.underLoad(t, func() { r.crash(t) })
		})
	}
}

func TestCallsOutliveAHostThatIsUpgraded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=6")
	defer r.must(t, "stop")
	go func() { _, _ = r.host.lines.WriteTo(new(strings.Builder)) }() // each heir prints a line
	r.underLoad(t, func() { r.must(t, "upgrade") })
	result := r.gated(t.Context(), t, "long", 0)
	r.must(t, "upgrade")
	r.openGate(t)
	if _, err := result(); err != nil {
		t.Error(err)
	}
}

func TestResumedCallHasProgressStateAndItsSessionsOrder(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=2")
	var reported atomic.Int64
	result := r.gated(t.Context(), t, "first", 0, snakepit.Session("s"), snakepit.OnProgress(func(p snakepit.Progress) { reported.Store(int64(p.Done * 1e3)) }))
	r.crash(t)
	since := time.Now().UnixMilli()
	eventually(t, "progress goes on", func() bool { return reported.Load() > since })
	err := r.Call(t.Context(), "work", map[string]any{"runs": r.runs, "name": "second"}, nil, snakepit.Session("s"), snakepit.Timeout(200*time.Millisecond))
	if errdefs.ReasonOf(err) != errdefs.Deadline || r.counts()["second"] > 0 {
		t.Errorf("the session's next call: %v", err)
	}
	r.host.stop(t, syscall.SIGKILL)
	r.start(t)
	r.openGate(t)
	if _, err := result(); err != nil || !strings.Contains(r.must(t, "sessions", "show", "s"), "name") {
		t.Errorf("%v: %s", err, r.must(t, "sessions", "show", "s"))
	}
}

func TestCallThatWaitsForAHostToolAtACrashFailsWithHostUnreachable(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=2")
	var asked atomic.Int64
	hold := snakepit.HostTool{Name: "hold", Func: func(ctx context.Context, _ []byte) ([]byte, error) {
		asked.Add(1)
		<-ctx.Done()
		return nil, ctx.Err()
	}}
	if err := r.Offer(t.Context(), hold); err != nil {
		t.Fatal(err)
	}
	calls := map[string][]snakepit.CallOption{"plain": nil, "named": {snakepit.CallID("named")}}
	var callers sync.WaitGroup
	for name, opts := range calls {
		callers.Go(func() {
			err := r.Call(t.Context(), "asks", map[string]any{"runs": r.runs, "name": name}, nil, append(opts, snakepit.Timeout(2*time.Minute))...)
			if errdefs.ReasonOf(err) != errdefs.HostUnreachable || !errdefs.MayHaveRun(err) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	eventually(t, "both tools wait for the host tool", func() bool { return asked.Load() == 2 })
	r.crash(t)
	callers.Wait()
	want := map[string]int{"plain-UnavailableError": 1, "plain-CallCancelledError": 1, "named-UnavailableError": 1, "named-CallCancelledError": 1}
	if got := r.counts(); !maps.Equal(got, want) {
		t.Errorf("the tools could catch %v", got)
	}
}

func TestCancelAndDeadlineWorkAcrossTheLossOfTheHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=3")
	during, cancelDuring := context.WithCancel(t.Context())
	after, cancelAfter := context.WithCancel(t.Context())
	results := []func() (string, error){r.gated(during, t, "during", 0), r.gated(after, t, "after", 0)}
	overdue := r.gated(t.Context(), t, "overdue", 0, snakepit.Timeout(3*time.Second))
	r.host.stop(t, syscall.SIGKILL)
	cancelDuring()
	r.awaitRun(t, "overdue-ended")
	if _, err := overdue(); !errdefs.MayHaveRun(err) {
		t.Errorf("overdue: %v", err)
	}
	r.start(t)
	cancelAfter()
	for _, result := range results {
		if _, err := result(); errdefs.ReasonOf(err) != errdefs.Cancelled || !errdefs.MayHaveRun(err) {
			t.Errorf("cancelled: %v", err)
		}
	}
	r.awaitRun(t, "after-ended")
	r.awaitRun(t, "during-ended")
}

func TestCallWhoseWorkerDiedWithItsHostIsNotRunAgain(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=2")
	result := r.gated(t.Context(), t, "doomed", 0)
	workers, err := r.Workers(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	r.host.stop(t, syscall.SIGKILL)
	for _, w := range workers {
		if w.GetBusy() > 0 {
			_ = syscall.Kill(int(w.GetPid()), syscall.SIGKILL)
		}
	}
	r.start(t)
	if _, err := result(); errdefs.ReasonOf(err) != errdefs.HostUnreachable || !errdefs.MayHaveRun(err) {
		t.Errorf("got %v", err)
	}
	r.wantOneRunEach(t, 1)
}

func TestRepeatedIDGetsTheFirstResultAlsoAfterACrash(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=2")
	call := []string{"call", "work", "runs=" + r.runs, "name=a", "--id", "order-17"}
	first := r.must(t, call...)
	if out := r.run(t, append(call[:6:6], "seconds=0.1")...); !strings.Contains(out.stderr, "conflict") {
		t.Errorf("other arguments: %+v", out)
	}
	large := r.gated(t.Context(), t, "large", 5<<20, snakepit.CallID("large"))
	if err := snakepit.Result(t.Context(), r.Client, "large", nil, snakepit.Timeout(50*time.Millisecond)); errdefs.ReasonOf(err) != errdefs.Deadline {
		t.Errorf("while it runs: %v", err)
	}
	for range 2 {
		if again, asked := r.must(t, call...), r.must(t, "result", "order-17"); again != first || asked != first {
			t.Errorf("first %s, again %s, asked %s", first, again, asked)
		}
		r.crash(t)
	}
	r.openGate(t)
	if out, err := large(); err != nil || len(out) < 5<<20 {
		t.Errorf("%d bytes, %v", len(out), err)
	}
	if out := r.run(t, "result", "order-18"); !strings.Contains(out.stderr, "call_not_found") {
		t.Errorf("unknown: %+v", out)
	}
	r.wantOneRunEach(t, 3)
}

func TestProgramThatEmbedsItsHostFetchesAResultAfterItsCrash(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, "lasting.py", "pool_size=1")
	r.host.stop(t, syscall.SIGTERM)
	args := []string{"call", r.args[0], "--data-dir", filepath.Join(r.dir, "own"), "--set", "python=" + program.Python(t), "--set", "orphan_grace=60", "--id", "job"}
	first := r.command(t.Context(), append(slices.Clone(args), "gated", "runs="+r.runs, "name=job")...)
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	r.awaitRun(t, "job")
	_, _ = first.Process.Kill(), first.Wait()
	r.openGate(t)
	r.awaitRun(t, "job-ended")
	if got := r.must(t, append(args, snakepit.ResultTool)...); !strings.HasPrefix(got, "job ") {
		t.Errorf("got %s", got)
	}
	r.wantOneRunEach(t, 2)
}
