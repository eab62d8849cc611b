package host_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestCallRightAfterAReplacementWaitsForANewSandbox(t *testing.T) {
	t.Parallel()
	for _, session := range []driver.SessionID{"", "ann"} {
		for _, affinity := range []driver.Affinity{driver.AffinityHint, driver.AffinityHome} {
			d := newLink(t, true)
			inBubbleNow(t, d.sharedPool(20*time.Second), func(r *rig) {
				call := driver.Request{Session: session}
				if session != "" {
					call.Affinity = affinity
				}
				for range 3 {
					if got := d.versionOf(r.ranOn(call)); got != d.version.Load() {
						r.Errorf("%q, %s: the call got version %d, want %d", session, affinity, got, d.version.Load())
					}
					d.switchOn()
				}
			})
		}
	}
}

// The starts take any part of queue_timeout, so for some the time runs out while a call waits for the one before it.
func TestWaitForAStartDoesNotCountWhileConcurrentCallsQueueAtTheirHome(t *testing.T) {
	t.Parallel()
	for _, isPerSession := range []bool{false, true} {
		for start := 4700 * time.Millisecond; start < 5*time.Second; start += 70 * time.Millisecond {
			d := newLink(t, true)
			change := func(c *host.Config, l *drivertest.Launcher) {
				d.sharedPool(start)(c, l)
				new(remembering).adapter(c, l)
				c.Pools[0].Settings.PerSession, c.Pools[0].Size = isPerSession, 1
			}
			inBubbleNow(t, change, func(r *rig) {
				r.ready()
				call := driver.Request{Tool: "short", Session: "ann", Affinity: driver.AffinityHome, Concurrent: true}
				if isPerSession {
					r.must(driver.Request{Tool: "short"}) // It takes the worker that waits.
				} else {
					r.must(call)
					d.switchOn()
				}
				for _, ended := range []<-chan error{r.start(r.Context(), call), r.start(r.Context(), call), r.start(r.Context(), call)} {
					if err := <-ended; err != nil {
						r.Errorf("a worker per session: %t, starts of %s: %v", isPerSession, start, err)
					}
				}
			})
		}
	}
}

func TestCallGetsNoOlderSandboxFromAnEarlierCallOfItsSession(t *testing.T) {
	d := newLink(t, true)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.pool(2*time.Second)(c, l)
		c.Pools[0].Size, c.Pools[0].Spares = 1, 0
	}
	inBubble(t, change, func(r *rig) {
		r.fails(driver.Request{Tool: "crash", Session: "ann", Concurrent: true}, errdefs.WorkerCrashed)
		r.ranOn(driver.Request{})
		earlier := r.start(r.Context(), driver.Request{Tool: "echo", Session: "ann"})
		time.Sleep(time.Second)
		d.switchOn()
		c, err := r.Open(r.Context(), driver.Request{Tool: "echo", Session: "ann"})
		if err != nil {
			r.wantReason(err, errdefs.Conflict)
		} else if _, err = c.Recv(r.Context()); err != nil || d.versionOf(c.Worker()) != 2 {
			r.Errorf("the call got version %d, %v", d.versionOf(c.Worker()), err)
		}
		<-earlier
	})
}

func TestCallThatWaitsForABusyHomeTimesOutDespiteReplacements(t *testing.T) {
	d := newLink(t, true)
	inBubble(t, d.pool(time.Second), func(r *rig) {
		call := driver.Request{Tool: "busy", Session: "ann", Concurrent: true}
		running := r.start(r.Context(), call)
		time.Sleep(2 * time.Second)
		began, waiting := time.Now(), r.start(r.Context(), call)
		for range 2 {
			time.Sleep(2 * time.Second)
			d.switchOn()
		}
		r.wantReason(<-waiting, errdefs.QueueTimeout)
		if waited := time.Since(began); waited != 5*time.Second {
			r.Errorf("the call has waited for %s", waited)
		}
		<-running
	})
}

func TestCallsOfASessionKeepTheirOrderAndStateWhileItLeavesAnOldSandbox(t *testing.T) {
	t.Parallel()
	for affinity, idle := range map[driver.Affinity]time.Duration{driver.AffinityHome: 0, driver.AffinityHint: 0, driver.AffinityStrictQueue: 12 * time.Second} {
		d := newLink(t, true)
		change := func(c *host.Config, l *drivertest.Launcher) {
			d.sharedPool(20*time.Second)(c, l)
			new(remembering).adapter(c, l)
		}
		inBubbleNow(t, change, func(r *rig) {
			say := func(word string) driver.Request {
				return driver.Request{Tool: "say", Session: "ann", Affinity: affinity, Payload: []byte(word)}
			}
			r.must(say("a"))
			d.switchOn()
			time.Sleep(idle)
			var waiting []<-chan error
			for _, word := range []string{"b", "c", "d", "e"} {
				waiting = append(waiting, r.start(r.Context(), say(word)))
			}
			for _, ended := range waiting {
				if err := <-ended; err != nil {
					r.Errorf("%s: %v", affinity, err)
				}
			}
			if said := string(r.must(say("f"))); said != "abcdef" || d.versionOf(r.ranOn(driver.Request{Session: "ann"})) != 2 {
				r.Errorf("%s: the session has said %q, or is still at its old worker", affinity, said)
			}
		})
	}
}

func TestSessionStaysAtItsOldWorkerUntilANewOneHasStarted(t *testing.T) {
	t.Parallel()
	for _, perSession := range []bool{true, false} {
		d := newLink(t, true)
		var isBroken atomic.Bool
		var saves atomic.Int64
		change := func(c *host.Config, l *drivertest.Launcher) {
			d.pool(time.Second)(c, l)
			c.Pools[0].Settings.PerSession = perSession
			new(remembering).adapter(c, l)
			failStartsWhile(l, isBroken.Load)
			save := l.Hooks["session_save"]
			l.Hooks["session_save"] = func(ctx context.Context, c *drivertest.Call) ([]byte, error) { saves.Add(1); return save(ctx, c) }
		}
		inBubbleNow(t, change, func(r *rig) {
			ann := driver.Request{Tool: "say", Session: "ann", Payload: []byte("a")}
			r.must(ann)
			time.Sleep(time.Minute)
			isBroken.Store(true)
			d.switchOn()
			if perSession {
				r.fails(ann, errdefs.Conflict)
			}
			_, err := r.do(r.Context(), ann)
			if !strings.Contains(fmt.Sprint(err), "no such module") || saves.Load() > 0 || r.CheckPool(r.Context(), "ml") == nil {
				r.Errorf("per session %t: %d saves, and %v; or the pool counts as well", perSession, saves.Load(), err)
			}
			isBroken.Store(false)
			time.Sleep(2 * time.Minute)
			if said := string(r.must(ann)); said != "aa" {
				r.Errorf("per session %t: the session has said %q", perSession, said)
			}
		})
	}
}

// failStartsWhile has each start fail at whose end isBroken holds.
func failStartsWhile(l *drivertest.Launcher, isBroken func() bool) {
	start := l.OnLaunch
	l.OnLaunch = func(ctx context.Context, spec driver.Spec, n int) error {
		if err := start(ctx, spec, n); err != nil || !isBroken() {
			return err
		}
		return errors.New("no such module")
	}
}

func TestStartThatAReplacementUpsetsFailsNoCall(t *testing.T) {
	d := newLink(t, true)
	var isUpset atomic.Bool
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.sharedPool(4*time.Second)(c, l)
		one(c, l)
		failStartsWhile(l, func() bool { return isUpset.Swap(false) })
	}
	inBubble(t, change, func(r *rig) {
		r.ready()
		d.switchOn()
		time.AfterFunc(time.Second, func() { isUpset.Store(true); d.switchOn() })
		if got := d.versionOf(r.ranOn(driver.Request{})); got != 3 {
			r.Errorf("the call got version %d", got)
		}
	})
}

func TestSessionIsNotToldOfAWorkerThatHasOnlyRestoredIt(t *testing.T) {
	d := newLink(t, true)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.pool(time.Second)(c, l)
		new(remembering).adapter(c, l)
	}
	inBubble(t, change, func(r *rig) {
		ann := driver.Request{Tool: "say", Session: "ann", Payload: []byte("a")}
		r.must(ann)
		d.switchOn()
		r.fails(ann, errdefs.Conflict)
		time.Sleep(time.Minute)
		d.switchOn()
		if said := string(r.must(ann)); said != "aa" {
			r.Errorf("the session has said %q", said)
		}
	})
}

func TestCallsThatRunOrWaitGiveNoAnswerFromARemovedFolder(t *testing.T) {
	d := newDataLink(t)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.sharedPool(50*time.Millisecond)(c, l)
		one(c, l)
	}
	inBubble(t, change, func(r *rig) {
		r.ready()
		runs, waits := r.start(r.Context(), driver.Request{Tool: "work"}), r.start(r.Context(), driver.Request{Tool: "work"})
		if err := os.Remove(d.path); err != nil {
			r.Fatal(err)
		}
		r.wantRan(r.wantReason(<-runs, errdefs.Conflict), true)
		r.wantRan(r.wantReason(<-waits, errdefs.NoWorkers), false)
	})
}

func TestAnswerThatARemovedPoolCannotCheckMayHaveRun(t *testing.T) {
	d := newDataLink(t)
	var other pool.Config
	change := func(c *host.Config, l *drivertest.Launcher) {
		other = c.Pools[0]
		other.Name = "other"
		d.sharedPool(time.Millisecond)(c, l)
	}
	inBubble(t, change, func(r *rig) {
		unread := r.open(driver.Request{Tool: "echo"})
		time.Sleep(time.Second)
		if err := r.ChangePools(r.Context(), []pool.Config{other}); err != nil {
			r.Fatal(err)
		}
		d.switchOn()
		if _, err := unread.Recv(r.Context()); !errdefs.MayHaveRun(err) {
			r.Errorf("the error is %v", err)
		}
	})
}

func TestSessionThatOtherCallsKeepAtAnOldSandboxIsRefusedAndGoesOnLater(t *testing.T) {
	d := newLink(t, true)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.sharedPool(time.Second)(c, l)
		new(remembering).adapter(c, l)
		one(c, l)
	}
	inBubble(t, change, func(r *rig) {
		ann := driver.Request{Tool: "say", Session: "ann", Affinity: driver.AffinityHome, Payload: []byte("a")}
		r.must(ann)
		long := r.start(r.Context(), driver.Request{Tool: "busy"})
		d.switchOn()
		short, cancel := context.WithTimeout(r.Context(), time.Second/2)
		defer cancel()
		_, err := r.do(short, ann)
		r.wantRan(r.wantReason(err, errdefs.Deadline), false)
		r.wantRan(r.fails(ann, errdefs.QueueTimeout), false)
		if err := <-long; err != nil {
			r.Error(err)
		}
		if said := string(r.must(ann)); said != "aa" {
			r.Errorf("the session has said %q", said)
		}
	})
}

func TestSessionIsToldOfAReplacementAndThenGetsANewWorkerOfItsOwn(t *testing.T) {
	t.Parallel()
	for _, hasHooks := range []bool{true, false} {
		d := newDataLink(t)
		change := func(c *host.Config, l *drivertest.Launcher) {
			d.pool(50*time.Millisecond)(c, l)
			if hasHooks {
				new(remembering).adapter(c, l)
			}
		}
		inBubbleNow(t, change, func(r *rig) {
			ann := driver.Request{Tool: "echo", Session: "ann", Idempotent: true}
			r.must(ann)
			d.switchOn()
			r.wantRan(r.fails(ann, errdefs.Conflict), false)
			if got := d.versionOf(r.ranOn(ann)); got != 2 {
				r.Errorf("hooks %t: the next call got version %d", hasHooks, got)
			}
			time.AfterFunc(time.Second/2, d.switchOn)
			r.wantRan(r.fails(driver.Request{Tool: "work", Session: "ann", Idempotent: true}, errdefs.Conflict), true)
			r.wantRan(r.fails(ann, errdefs.Conflict), false)
			if got := d.versionOf(r.ranOn(ann)); got != 3 {
				r.Errorf("hooks %t: the call after a cut one got version %d", hasHooks, got)
			}
		})
	}
}

func TestSessionKeepsItsWorkerIfAMissingPathComesBack(t *testing.T) {
	d := newDataLink(t)
	inBubble(t, d.pool(50*time.Millisecond), func(r *rig) {
		ann := driver.Request{Tool: "echo", Session: "ann"}
		worker := r.ranOn(ann)
		if err := os.Rename(d.path, d.path+".away"); err != nil {
			r.Fatal(err)
		}
		r.fails(ann, errdefs.NoWorkers)
		if err := os.Rename(d.path+".away", d.path); err != nil {
			r.Fatal(err)
		}
		if r.ranOn(ann) != worker {
			r.Error("the session has lost its worker")
		}
	})
}

func TestCallDuringWhichAFolderIsReplacedGivesNoAnswerOfItsOldSandbox(t *testing.T) {
	d := newDataLink(t)
	inBubble(t, d.sharedPool(50*time.Millisecond), func(r *rig) {
		r.ready()
		time.AfterFunc(time.Second/2, d.switchOn)
		e := r.fails(driver.Request{Tool: "work"}, errdefs.Conflict)
		if !e.MayHaveRun || !strings.Contains(e.Message, d.path) {
			r.Errorf("the error is %+v", e)
		}
		time.AfterFunc(time.Second/2, d.switchOn)
		again := r.open(driver.Request{Tool: "work", Idempotent: true})
		if _, err := again.Recv(r.Context()); err != nil || d.versionOf(again.Worker()) != 3 {
			r.Errorf("an idempotent call got version %d: %v", d.versionOf(again.Worker()), err)
		}
		stream := r.open(driver.Request{Tool: "count", Stream: true})
		if _, err := stream.Recv(r.Context()); err != nil {
			r.Fatal(err)
		}
		d.switchOn()
		_, err := stream.Recv(r.Context())
		r.wantRan(r.wantReason(err, errdefs.Conflict), true)
	})
}

func TestSlowStreamThatIsCutCostsNoWorker(t *testing.T) {
	d := newDataLink(t)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.sharedPool(50*time.Millisecond)(c, l)
		l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "slow", Stream: true}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
			time.Sleep(time.Second)
			defer time.Sleep(5 * time.Second)
			return nil, c.Emit(ctx, nil)
		}})
	}
	inBubble(t, change, func(r *rig) {
		stream := r.open(driver.Request{Tool: "slow", Stream: true})
		worker := r.launcher.Worker(stream.Worker())
		d.switchOn()
		_, err := stream.Recv(r.Context())
		r.wantReason(err, errdefs.Conflict)
		time.Sleep(4 * time.Second)
		if pool.IsDone(worker.Done()) {
			r.Error("the worker has ended before its tool")
		}
		time.Sleep(time.Minute)
	})
}

func TestCallDuringWhichAFileIsReplacedEndsWell(t *testing.T) {
	d := newLink(t, true)
	inBubble(t, d.sharedPool(50*time.Millisecond), func(r *rig) {
		r.ready()
		time.AfterFunc(time.Second/2, d.switchOn)
		r.must(driver.Request{Tool: "work"})
	})
}

func TestFolderThatIsReplacedFasterThanAWorkerStartsRunsNoCall(t *testing.T) {
	d := newDataLink(t)
	inBubble(t, d.sharedPool(time.Second), func(r *rig) {
		var switching sync.WaitGroup
		defer switching.Wait()
		switching.Go(func() {
			for range 100 {
				time.Sleep(300 * time.Millisecond)
				d.switchOn()
			}
		})
		e := r.fails(driver.Request{Tool: "echo"}, errdefs.Conflict)
		if e.MayHaveRun || !strings.Contains(e.Hint, "folder around") {
			r.Errorf("the error is %+v", e)
		}
	})
}

func TestPathInsideAnotherReadableFolderIsReplacedFreely(t *testing.T) {
	d := newDataLink(t)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.pool(50*time.Millisecond)(c, l)
		c.Pools[0].Settings.Sandbox = sandbox.Policy{Read: []string{d.path, filepath.Dir(d.path)}}.String()
		c.Launcher = &targetsLauncher{Launcher: l, link: d, passing: -1}
	}
	outside := t.TempDir()
	inBubble(t, change, func(r *rig) {
		ann := driver.Request{Tool: "work", Session: "ann"}
		r.must(ann)
		time.Sleep(time.Minute)
		launches := r.launcher.Launches()
		time.AfterFunc(time.Second/2, d.switchOn)
		r.must(ann)
		time.Sleep(time.Minute)
		if r.must(ann); r.launcher.Launches() != launches {
			r.Error("workers were replaced")
		}
		if err := errors.Join(os.Remove(d.path), os.Symlink(outside, d.path)); err != nil {
			r.Fatal(err)
		}
		r.fails(ann, errdefs.Conflict)
	})
}

func TestInnerLinkThatTakesAnotherWayToItsFolderCountsAsReplaced(t *testing.T) {
	d := newDataLink(t)
	outside := t.TempDir()
	staging, released := filepath.Join(outside, "staging"), filepath.Join(outside, "released")
	point := func(to string) error { return errors.Join(os.Remove(d.path), os.Symlink(to, d.path)) }
	if err := errors.Join(os.Mkdir(staging, 0o700), point(staging)); err != nil {
		t.Fatal(err)
	}
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.sharedPool(50*time.Millisecond)(c, l)
		c.Pools[0].Size, c.Pools[0].Settings.Sandbox = 1, sandbox.Policy{Read: []string{d.path, filepath.Dir(d.path)}}.String()
	}
	inBubble(t, change, func(r *rig) {
		first := r.ranOn(driver.Request{})
		if err := errors.Join(os.Rename(staging, released), point(released)); err != nil {
			r.Fatal(err)
		}
		second := r.ranOn(driver.Request{})
		if err := errors.Join(os.Symlink(released, staging), point(staging)); err != nil {
			r.Fatal(err)
		}
		if third := r.ranOn(driver.Request{}); second == first || third == second {
			r.Errorf("the calls ran on %s, %s and %s", first, second, third)
		}
	})
}

func TestLongCallsAndReplacementsPileUpNoWorkers(t *testing.T) {
	d := newLink(t, true)
	inBubble(t, d.sharedPool(50*time.Millisecond), func(r *rig) {
		r.ready()
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		for range 10 {
			r.start(ctx, driver.Request{Tool: "stuck"})
			time.Sleep(time.Second)
			d.switchOn()
		}
		if live := len(r.launcher.Live()); live > 4 {
			r.Errorf("a pool of 2 has %d workers", live)
		}
	})
}

func TestCallThatLeavesTheQueueLetsABusyOldWorkerBeReplaced(t *testing.T) {
	d := newLink(t, true)
	change := func(c *host.Config, l *drivertest.Launcher) {
		d.sharedPool(time.Second)(c, l)
		one(c, l)
	}
	inBubble(t, change, func(r *rig) {
		time.Sleep(time.Minute)
		long, endLong := context.WithCancel(r.Context())
		defer endLong()
		waiting, leave := context.WithCancel(r.Context())
		r.start(long, driver.Request{Tool: "work"})
		r.start(long, driver.Request{Tool: "stuck"})
		r.start(waiting, driver.Request{Tool: "echo"})
		d.switchOn()
		r.start(waiting, driver.Request{Tool: "echo"}) // It has the next worker started, after the two that wait.
		time.Sleep(time.Second / 2)
		d.switchOn()
		time.Sleep(3 * time.Second)
		leave()
		time.Sleep(time.Second)
		r.must(driver.Request{Tool: "echo"})
	})
}

func TestHomeStaysDespiteAnEarlierRenewalAReloadAndLongCallsWhileNoWorkerStarts(t *testing.T) {
	t.Parallel()
	for _, perSession := range []bool{true, false} {
		d := newLink(t, true)
		var isBroken atomic.Bool
		change := func(c *host.Config, l *drivertest.Launcher) {
			d.sharedPool(time.Second)(c, l)
			c.Pools[0].Size, c.Pools[0].Settings.PerSession = 1, perSession
			failStartsWhile(l, isBroken.Load)
		}
		inBubbleNow(t, change, func(r *rig) {
			long := r.open(driver.Request{Tool: "stuck"})
			defer long.Close()
			d.switchOn()
			ann := driver.Request{Tool: "echo", Session: "ann", Affinity: driver.AffinityHome}
			home := r.launcher.Worker(r.ranOn(ann))
			if perSession {
				d.switchOn()
				time.Sleep(20 * time.Second)
			}
			isBroken.Store(true)
			d.switchOn()
			_, err := r.do(r.Context(), ann)
			_ = r.Reload(r.Context(), "ml", host.ReloadOptions{})
			time.Sleep(5 * time.Second)
			if err == nil || home.Stopped() {
				r.Errorf("per session %t: the home has ended, or has served: %v", perSession, err)
			}
		})
	}
}
