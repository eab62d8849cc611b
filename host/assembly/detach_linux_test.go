package assembly_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// withKeepers lists a worker's process, its shim and its guard.
func withKeepers(t *testing.T, worker int) []proc.ID {
	t.Helper()
	all, err := proc.All()
	if err != nil {
		t.Fatal(err)
	}
	var found []proc.ID
	for pid := worker; len(found) < 3; {
		i := slices.IndexFunc(all, func(s proc.Stat) bool { return s.PID == pid })
		if i < 0 {
			t.Fatalf("process %d is gone", pid)
		}
		found, pid = append(found, proc.ID{PID: pid, Start: all[i].Start}), all[i].PPID
	}
	return found
}

// runService runs a service until its job has begun, and has it detach. It returns the processes that it leaves.
func (r *restartRig) runService(job string) []proc.ID {
	r.t.Helper()
	service := r.service(job, nil)
	if err := service.Start(); err != nil {
		r.t.Fatal(err)
	}
	r.await(job + ".begun")
	var worker int
	awaitFact(r.t, "the worker has named itself", func() bool {
		text, _ := os.ReadFile(r.notes + "/" + job + ".begun")
		_, err := fmt.Sscanln(string(text), &worker)
		return err == nil
	})
	left := withKeepers(r.t, worker)
	if err := errors.Join(service.Process.Signal(syscall.SIGTERM), service.Wait()); err != nil {
		r.t.Fatal(err)
	}
	return left
}

func TestCallWithAnIDOutlivesARestartOfItsProgram(t *testing.T) {
	t.Parallel()
	r := newRestartRig(t, restartAdapter)
	left := r.runService("job")
	if pid := r.wantResult(r.start(), "job"); pid != left[0].PID {
		t.Errorf("the call began in process %d, and ended in %d", left[0].PID, pid)
	}
}

func TestWorkersEndAfterOrphanGraceWhenADetachedProgramHasExited(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "orphan_grace=300ms")
	for _, id := range r.runService("job") {
		awaitFact(t, "worker, shim and guard have ended", func() bool { return proc.Gone(id) })
	}
	r.wantReason(snakepit.Result(t.Context(), r.start(), "job", nil), errdefs.OutcomeUnknown, true)
}

func TestWorkersEndAfterOrphanGraceInAProgramThatLivesOn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "orphan_grace=300ms")
	sp := r.start()
	left := withKeepers(t, r.add(sp, "ann", "a").PID)
	r.send(sp, workArgs{Job: "job"})
	r.detach(sp)
	for _, id := range left {
		awaitFact(t, "worker, shim and guard are reaped", func() bool { return isReaped(id.PID) })
	}
	if got := r.add(r.start(), "ann", "b"); got.Items != "ab" || got.Lost {
		t.Errorf("the session goes on as %+v", got)
	}
}

func TestHostsOfOneProgramTakeOverFromEachOther(t *testing.T) {
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "slots=2")
	sp := r.start()
	r.offer(sp, "price", func() error { return nil })
	left := withKeepers(t, r.add(sp, "ann", "a").PID)
	ended := r.send(sp, workArgs{Job: "job", Before: "price"}, snakepit.Session("ann"))
	began := time.Now()
	for range 2 {
		r.detach(sp)
		if err := sp.Close(); err != nil {
			t.Error(err)
		}
		sp = r.start()
	}
	if took := time.Since(began); took >= time.Minute {
		t.Errorf("the call was given shutdown_timeout: %s", took)
	}
	r.wantReason(<-ended, errdefs.HostUnreachable, true)
	r.wantResult(sp, "job")
	if got, want := r.add(sp, "ann", "b"), (cart{PID: left[0].PID, Items: "ab"}); got != want {
		t.Errorf("the session goes on as %+v, want %+v", got, want)
	}
	if err := sp.Close(); err != nil {
		t.Error(err)
	}
	for _, id := range left {
		awaitFact(t, "worker, shim and guard are reaped", func() bool { return isReaped(id.PID) })
	}
}

func TestDetachIsCloseWhereNoHostCouldTakeOver(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	private, graceless := newRestartRig(t, restartAdapter), newRestartRig(t, restartAdapter, "orphan_grace=0s")
	private.cfg.DataDir = ""
	for _, r := range []*restartRig{private, graceless} {
		sp := r.start("shutdown_timeout=100ms")
		worker := r.add(sp, "ann", "a").PID
		ended := r.send(sp, workArgs{Job: "job"})
		r.detach(sp)
		r.wantReason(<-ended, errdefs.Draining, true)
		if !isReaped(worker) {
			t.Errorf("worker %d has outlived the host", worker)
		}
	}
}

// beginWaitingDetach starts a Detach that is expected to wait. The channel gets its error.
func (r *restartRig) beginWaitingDetach(sp *assembly.Host) <-chan error {
	r.t.Helper()
	detached := make(chan error, 1)
	go func() { detached <- sp.Detach() }()
	select {
	case <-detached:
		r.t.Fatal("the host hasn't waited")
	case <-time.After(2 * time.Second):
	}
	r.wantReason(sp.Call(r.t.Context(), "add", nil, nil), errdefs.Draining, false)
	return detached
}

func TestEachKindOfWorkerOutlivesADetach(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, knob := range []string{"start=fork", "worker_per_session=true", "http_listen=127.0.0.1:0"} {
		t.Run(knob, func(t *testing.T) {
			t.Parallel()
			r := newRestartRig(t, restartAdapter, knob)
			sp := r.start()
			r.add(sp, "ann", "a")
			home := r.add(sp, "bob", "a").PID
			r.send(sp, workArgs{Job: "job"}, snakepit.Session("ann"))
			r.detach(sp)
			sp = r.start()
			r.wantResult(sp, "job")
			if got, want := r.add(sp, "bob", "b"), (cart{PID: home, Items: "ab"}); got != want {
				t.Errorf("the session goes on as %+v, want %+v", got, want)
			}
		})
	}
}

func TestToolThatIgnoresItsCancelHoldsUpNoDetach(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	stuck := strings.Replace(restartAdapter, "time.sleep(0.01)", `os.system("sleep 600")`, 1)
	r := newRestartRig(t, stuck, "shutdown_timeout=100ms", "cancel_grace=100ms")
	sp := r.start()
	r.add(sp, "ann", "a")
	ended := r.send(sp, workArgs{Job: "plain"}, snakepit.CallID(""))
	r.detach(sp)
	r.wantReason(<-ended, errdefs.Draining, true)
	if got := r.add(r.start(), "ann", "b"); got.Items != "ab" || got.Lost {
		t.Errorf("the session goes on as %+v", got)
	}
}

func TestWithoutResumeCallsADetachWaitsForACallWithAnID(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "resume_calls=false")
	sp := r.start()
	home := r.add(sp, "ann", "a").PID
	ended := r.send(sp, workArgs{Job: "job"})
	detached := r.beginWaitingDetach(sp)
	r.finish("job")
	if err := errors.Join(<-ended, <-detached); err != nil {
		t.Error(err)
	}
	if got := r.add(r.start(), "ann", "b"); got.PID != home {
		t.Errorf("the session has left worker %d: %+v", home, got)
	}
}

func TestDetachWaitsForACallWithoutAnID(t *testing.T) {
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "slots=3")
	sp := r.start()
	r.send(sp, workArgs{Job: "job"})
	plain := r.send(sp, workArgs{Job: "plain"}, snakepit.CallID(""))
	detached := r.beginWaitingDetach(sp)
	r.finish("plain")
	if err := errors.Join(<-plain, <-detached); err != nil {
		t.Error(err)
	}
	r.wantResult(r.start(), "job")
}

func TestOtherCodeFindsEachSessionButThatOfARunningCallWithAnID(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "slots=2", "shutdown_timeout=200ms", "queue_timeout=1m")
	sp := r.start()
	for _, session := range []string{"idle", "cut", "queued", "running"} {
		r.add(sp, session, "a")
	}
	r.send(sp, workArgs{Job: "job"}, snakepit.Session("running"))
	cut := r.send(sp, workArgs{Job: "plain"}, snakepit.Session("cut"), snakepit.CallID(""))
	queued := make(chan error, 1)
	go func() {
		queued <- sp.Call(t.Context(), "work", workArgs{Job: "late"}, nil, snakepit.Session("queued"), snakepit.CallID("late"))
	}()
	awaitFact(t, "a call is queued", func() bool { return sp.Status().Pools[0].Queued == 1 })
	r.detach(sp)
	r.wantReason(<-cut, errdefs.Draining, true)
	r.wantReason(<-queued, errdefs.Draining, false)

	sp = r.startOtherCode()
	for _, session := range []string{"idle", "cut", "queued"} {
		if got := r.add(sp, session, "b"); got.Items != "ab" || got.Lost {
			t.Errorf("session %s goes on as %+v", session, got)
		}
	}
	if got := r.add(sp, "running", "b"); !got.Lost {
		t.Errorf("the session of the running call isn't told of its loss: %+v", got)
	}
	r.wantReason(snakepit.Result(t.Context(), sp, "job", nil), errdefs.OutcomeUnknown, true)
	r.send(sp, workArgs{Job: "late"}, snakepit.Session("queued"))
	r.wantResult(sp, "late")
}

func TestWithSyncOtherCodeAlsoFindsTheSessionOfARunningCall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "session_durability=sync")
	sp := r.start()
	r.add(sp, "idle", "a")
	r.add(sp, "running", "a")
	r.send(sp, workArgs{Job: "job"}, snakepit.Session("running"))
	r.detach(sp)
	sp = r.startOtherCode()
	if got := r.add(sp, "idle", "b"); got.Items != "ab" || got.Lost {
		t.Errorf("the idle session goes on as %+v", got)
	}
	if got := r.add(sp, "running", "b"); got.Items != "ab" {
		t.Errorf("the session of the running call goes on as %+v", got)
	}
}

func TestResourcesEndBeforeTheCheckpointOrTheSessionIsTold(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, c := range map[string]struct {
		isBusy, hasOtherCode, isSync bool
		items                        string
		isLost                       bool
	}{
		"a free worker is replaced": {hasOtherCode: true, items: "abc"},
		"a free worker goes on":     {items: "abc"},
		"a busy worker is replaced": {isBusy: true, hasOtherCode: true, items: "ac", isLost: true},
		"the same, with sync":       {isBusy: true, hasOtherCode: true, isSync: true, items: "ac", isLost: true},
		"a busy worker goes on":     {isBusy: true, items: "ac"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRestartRig(t, bufferingAdapter, "slots=1")
			if c.isSync {
				r.cfg.Set = append(r.cfg.Set, "session_durability=sync")
			}
			sp := r.start()
			r.add(sp, "ann", "a")
			if err := sp.Call(t.Context(), "buffer", map[string]string{"item": "b"}, nil, snakepit.Session("ann")); err != nil {
				t.Fatal(err)
			}
			if c.isBusy {
				r.send(sp, workArgs{Job: "job"})
			}
			r.detach(sp)
			r.finish("job")
			if c.hasOtherCode {
				sp = r.startOtherCode()
			} else {
				sp = r.start()
			}
			if got := r.add(sp, "ann", "c"); got.Items != c.items || got.Lost != c.isLost {
				t.Errorf("the session goes on as %+v", got)
			}
		})
	}
}

func TestReloadAfterARestartLetsTheOldCodeFinishItsCall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter)
	sp := r.start()
	old := r.add(sp, "ann", "a").PID
	r.send(sp, workArgs{Job: "job"}, snakepit.Session("ann"))
	r.detach(sp)
	sp = r.start()
	reloaded := make(chan error, 1)
	go func() { reloaded <- sp.Reload(t.Context(), "", nil) }()
	awaitFact(t, "a new worker serves", func() bool {
		return slices.ContainsFunc(sp.Workers(""), func(w poolstatus.Worker) bool { return w.Process.PID != old && w.State == poolstatus.WorkerReady })
	})
	r.wantResult(sp, "job")
	if err := <-reloaded; err != nil {
		t.Fatal(err)
	}
	if got := r.add(sp, "ann", "b"); got.PID == old || got.Items != "ab" || got.Lost {
		t.Errorf("the session goes on as %+v", got)
	}
}

func TestQueuedJobsOutliveADetach(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "slots=1", "shutdown_timeout=200ms")
	sp := r.start()
	r.send(sp, workArgs{Job: "first"}, snakepit.Session("ann"))
	jobs := map[string]driver.SessionID{"plain": "", "behind": "ann"}
	for job, session := range jobs {
		args, _ := snakepit.EncodeArgs(workArgs{Job: job})
		call, err := sp.Invoke(t.Context(), driver.Request{Tool: "work", Payload: args, CallID: job, Named: true, Job: driver.JobStart, Session: session})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := call.Recv(t.Context()); err != nil {
			t.Fatal(err)
		}
		r.finish(job)
	}
	for range 2 {
		r.detach(sp)
		sp = r.start()
	}
	for _, job := range []string{"first", "plain", "behind"} {
		r.wantResult(sp, job)
	}
}

func TestNewJobOfASessionOvertakesNoneThatOutlivedADetach(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "slots=1", "shutdown_timeout=200ms")
	sp := r.start()
	add := func(id string, session driver.SessionID) {
		args, _ := snakepit.EncodeArgs(map[string]string{"item": id})
		call, err := sp.Invoke(t.Context(), driver.Request{Tool: "add", Payload: args, CallID: id, Named: true, Job: driver.JobStart, Session: session})
		if err == nil {
			_, err = call.Recv(t.Context())
		}
		if err != nil {
			t.Error(err)
		}
	}
	r.send(sp, workArgs{Job: "first"})
	var others sync.WaitGroup
	for i := range 300 { // The next host takes a millisecond to queue each job without a session.
		others.Go(func() { add(strconv.Itoa(i), "") })
	}
	others.Wait()
	add("a", "ann")
	r.detach(sp)
	sp = r.start()
	add("b", "ann")
	r.wantResult(sp, "first")
	var got cart
	if err := snakepit.Result(t.Context(), sp, "b", &got); err != nil || got.Items != "ab" {
		t.Errorf("the session has %q after the new job; %v", got.Items, err)
	}
}

func TestClientOfADetachedHostGetsItsResultFromTheNext(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter)
	r.cfg.Serve = true
	sp := r.start()
	ended := r.send(r.dial(sp.Socket()), workArgs{Job: "job"})
	r.detach(sp)
	r.wantResult(r.start(), "job")
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func (r *restartRig) dial(socket string) snakepit.Caller {
	r.t.Helper()
	c, err := client.Dial(r.t.Context(), socket)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestDetachLetsARunningHostToolAnswer(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter)
	sp := r.start()
	asked, answer := make(chan struct{}), make(chan struct{})
	r.offer(sp, "price", func() error {
		close(asked)
		<-answer
		return nil
	})
	go func() {
		_ = sp.Call(t.Context(), "work", workArgs{Job: "job", Before: "price"}, nil, snakepit.CallID("job"), snakepit.Timeout(time.Hour))
	}()
	<-asked
	detached := r.beginWaitingDetach(sp)
	close(answer)
	if err := <-detached; err != nil {
		t.Error(err)
	}
	r.wantResult(r.start(), "job")
}

func TestOnlyACallThatWasTakenOverWaitsForAHostTool(t *testing.T) {
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "slots=2")
	sp := r.start()
	r.send(sp, workArgs{Job: "job", After: "store"})
	r.detach(sp)
	r.finish("job")
	r.await("job.asks")
	sp = r.start()
	err := sp.Call(t.Context(), "work", workArgs{Job: "new", Before: "store"}, nil, snakepit.CallID("new"))
	if errdefs.ReasonOf(err) != errdefs.ToolNotFound {
		t.Errorf("a new call: %v", err)
	}
	r.offer(sp, "store", func() error { return nil })
	r.wantResult(sp, "job")
}

func TestCallThatWasTakenOverWaitsNoLongerThanOrphanGrace(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter)
	sp := r.start()
	r.send(sp, workArgs{Job: "job", After: "store"})
	r.detach(sp)
	r.finish("job")
	if err := snakepit.Result(t.Context(), r.start("orphan_grace=300ms"), "job", nil); errdefs.ReasonOf(err) != errdefs.ToolNotFound {
		t.Error(err)
	}
}

func TestRepeatOfACallThatWasCutShortStaysUnknownUnderTheNextHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, ids := range []string{"registry", "memory"} {
		r := newRestartRig(t, restartAdapter, "call_ids="+ids)
		sp := r.start()
		r.offer(sp, "price", func() error { return driver.Draining() })
		repeat := func() error {
			return sp.Call(t.Context(), "work", workArgs{Job: "job", Before: "price"}, nil, snakepit.CallID("job"))
		}
		r.wantReason(repeat(), errdefs.Draining, true)
		r.detach(sp)
		sp = r.start()
		r.wantReason(repeat(), errdefs.OutcomeUnknown, true)
		if ids == "registry" { // An idempotent repeat runs again, and finds that this host lacks the tool.
			err := sp.Call(t.Context(), "work", workArgs{Job: "job", Before: "price"}, nil, snakepit.CallID("job"), snakepit.Idempotent())
			r.wantReason(err, errdefs.ToolNotFound, false)
		}
	}
}

// upgrade has a service take over from sp, and returns a client of that service.
func (r *restartRig) upgrade(begin func(sp *assembly.Host), set ...string) snakepit.Caller {
	r.t.Helper()
	r.cfg.Serve = true
	r.cfg.Successor = func(files []*os.File) (*os.Process, error) {
		service := r.service("", files, set...)
		err := service.Start()
		r.t.Cleanup(func() {
			_ = service.Process.Signal(syscall.SIGINT)
			awaitFact(r.t, "the service has ended", func() bool {
				isInUse, _ := assembly.InUse(r.cfg.DataDir)
				return !isInUse
			})
			_ = service.Wait() // The old host may have reaped it.
		})
		return service.Process, err
	}
	sp := r.start()
	begin(sp)
	if _, err := sp.Upgrade(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	if err := sp.Wait(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	return r.dial(sp.Socket())
}

func TestUpgradeWithoutAnHTTPPortLeavesRunningCallsToTheNextHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	t.Run("of the program", func(t *testing.T) {
		t.Parallel()
		r := newRestartRig(t, restartAdapter, "upgrade_wait=300ms")
		next := r.upgrade(func(sp *assembly.Host) { r.send(sp, workArgs{Job: "job"}) })
		r.wantResult(next, "job")
	})
	t.Run("of a client, which has called a host tool", func(t *testing.T) {
		t.Parallel()
		r := newRestartRig(t, restartAdapter, "upgrade_wait=300ms", "cancel_grace=100ms")
		var ended <-chan error
		r.upgrade(func(sp *assembly.Host) {
			r.offer(sp, "price", func() error { return nil })
			ended = r.send(r.dial(sp.Socket()), workArgs{Job: "plain", Before: "price"}, snakepit.CallID(""))
		})
		r.finish("plain")
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func TestRepeatOfACallThatAnUpgradeHasCancelledIsUnknown(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartRig(t, restartAdapter, "upgrade_wait=300ms")
	var ended <-chan error
	next := r.upgrade(func(sp *assembly.Host) { ended = r.send(sp, workArgs{Job: "job"}) }, "env.VERSION=2")
	r.wantReason(<-ended, errdefs.Draining, true)
	r.wantReason(next.Call(t.Context(), "work", workArgs{Job: "job"}, nil, snakepit.CallID("job")), errdefs.OutcomeUnknown, true)
}

func TestNodeThatDetachesKeepsItsSessionsAndCancelsNoCallWithAnID(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	other := newRestartRig(t, restartAdapter, "cluster_listen=127.0.0.1:0", "machine_id=a", "slots=2")
	first := other.start()
	r := newRestartRig(t, restartAdapter, "cluster_listen=127.0.0.1:0", "machine_id=b", "slots=2", "env.NOTES="+other.notes)
	r.notes = other.notes
	r.add(first, "there", "a")
	sp := r.start("join="+first.ClusterAddress(), "join_token="+newToken(t, first))
	var here string
	var home int
	for i := 0; home != sp.Workers("")[0].Process.PID; i++ {
		here = "here-" + strconv.Itoa(i)
		home = r.add(sp, here, "a").PID
	}
	ended := []<-chan error{r.send(sp, workArgs{Job: "here"}, snakepit.Session(here)), r.send(sp, workArgs{Job: "there"}, snakepit.Session("there"))}
	address := sp.ClusterAddress()
	r.detach(sp)
	for _, call := range ended {
		if err := <-call; !errdefs.MayHaveRun(err) {
			t.Error(err)
		}
	}
	sp = r.start("cluster_listen=" + address)
	r.wantResult(first, "here")
	r.wantResult(sp, "there")
	if got, want := r.add(first, here, "b"), (cart{PID: home, Items: "ab"}); got != want {
		t.Errorf("the session goes on as %+v, want %+v", got, want)
	}
}
