package host_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/hosttest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// fickle is a node whose moves of sessions may fail.
type fickle struct {
	*hosttest.Node

	mu   sync.Mutex // guards all below
	lost bool       // a move is made, and nobody says so
	fail error      // what a move fails with; nil: it's made
	bind error      // what a new home fails with
}

func (f *fickle) set(lost bool, move, bind error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lost, f.fail, f.bind = lost, move, bind
}

func (f *fickle) MoveSession(ctx context.Context, id driver.SessionID, from uint64, to driver.Owner) (driver.Session, error) {
	f.mu.Lock()
	lost, fail := f.lost, f.fail
	f.mu.Unlock()
	if fail != nil && !lost {
		return driver.Session{}, fail
	}
	s, err := f.Node.MoveSession(ctx, id, from, to)
	if lost {
		return driver.Session{}, fail
	}
	return s, err
}

func (f *fickle) BindSession(ctx context.Context, id driver.SessionID, home driver.WorkerID, from uint64) (driver.Session, error) {
	f.mu.Lock()
	fail := f.bind
	f.mu.Unlock()
	if fail != nil {
		return driver.Session{}, fail
	}
	return f.Node.BindSession(ctx, id, home, from)
}

func (n *owners) owner(id string) driver.Owner {
	self, _ := n.members[id].Self()
	return self
}

func (n *owners) handOver(from, to string) {
	n.Helper()
	if err := n.rigs[from].Peer().HandOverSession(n.Context(), noteds, n.owner(to)); err != nil {
		n.Fatal(err)
	}
}

func TestPlannedMoveFinishesTheCallAndTakesAlongWhatTheWorkerSaves(t *testing.T) {
	d := newDiaries(2)
	bubbleOfOwners(t, 2, d.hooked(allHooks...), func(n *owners) {
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		running := n.rigs["n1"].start(n.Context(), driver.Request{Tool: "work", Session: noteds})
		waiting := n.rigs["n1"].start(n.Context(), driver.Request{Tool: noted, Session: noteds})
		took := timed(func() { n.handOver("n1", "n2") })
		if took != time.Second {
			n.Errorf("it took %s, want as long as the call that ran", took)
		}
		for _, c := range []<-chan error{running, waiting} {
			if err := <-c; err != nil {
				n.Error(err)
			}
		}
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		d.want(n, "n1", "open s", "noted s", "save s", "close moved=true s")
		d.want(n, "n2", "restore state=map[] saved=saved by s s", "noted s", "noted s")
		if got := len(n.rigs["n1"].launcher.Workers()); got != 2 {
			n.Errorf("%d workers, want the first two: none was killed", got)
		}
	})
}

func TestResultArrivesAlthoughItsSessionHasMovedAndItsNodeDrains(t *testing.T) {
	bubbleOfOwners(t, 3, nil, func(n *owners) {
		n.opened("s", "n1")
		running := n.rigs["n2"].start(n.Context(), driver.Request{Tool: "work", Session: "s"})
		n.members["n1"].SetDraining(true)
		after(n.T, 500*time.Millisecond, func() { n.members["n1"].SetDelay(time.Second) }) // the result is on its way for long
		if err := n.rigs["n1"].Peer().HandOverSession(n.Context(), "s", n.owner("n3")); err != nil {
			n.Fatal(err)
		}
		if err := <-running; err != nil {
			n.Error(err)
		}
	})
}

func TestSavedBytesThatWereNotRestoredGoAlongWithTheNextMove(t *testing.T) {
	d := newDiaries(3)
	bubbleOfOwners(t, 3, d.hooked(allHooks...), func(n *owners) {
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		n.handOver("n1", "n2")
		n.handOver("n2", "n3")
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		d.want(n, "n2")
		d.want(n, "n3", "restore state=map[] saved=saved by s s", "noted s")
	})
}

func TestFailedRestoreHookRunsAgainWithTheSameBytes(t *testing.T) {
	d := newDiaries(2)
	bubbleOfOwners(t, 2, d.hooked(allHooks...), func(n *owners) {
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		n.handOver("n1", "n2")
		d["n2"].failing("restore", errdefs.New(errdefs.PythonException, "ValueError: no"))
		n.rigs["n2"].fails(driver.Request{Tool: noted, Session: noteds}, errdefs.PythonException)
		d["n2"].failing("restore", nil)
		n.rigs["n2"].must(driver.Request{Tool: noted, Session: noteds})
		again := "restore state=map[] saved=saved by s s"
		d.want(n, "n2", again, again, "noted s")
	})
}

func TestSessionWhoseHookFailsToSaveMovesAndGoesOnOnceItsLossIsAccepted(t *testing.T) {
	for name, change := range map[string]func(d *diary, c *host.Config){
		"exception": func(d *diary, _ *host.Config) { d.failing("save", errdefs.New(errdefs.PythonException, "no")) },
		"slow":      func(d *diary, c *host.Config) { c.SaveTimeout = time.Second; d.slow(2 * time.Second) },
		"large":     func(_ *diary, c *host.Config) { c.MaxSaved = 3 },
	} {
		t.Run(name, func(t *testing.T) {
			d := newDiaries(2)
			bubbleOfOwners(t, 2, func(id string, c *host.Config, l *drivertest.Launcher) {
				d.hooked("save", "restore")(id, c, l)
				if id == "n1" || name == "large" { // n2 refuses the bytes, and there is no store of checkpoints.
					change(d[id], c)
				}
			}, func(n *owners) {
				n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
				n.handOver("n1", "n2")
				n.rigs["n1"].fails(driver.Request{Tool: noted, Session: noteds}, errdefs.Conflict)
				if hadLoss, err := n.rigs["n2"].AcceptSessionLoss(n.Context(), noteds); err != nil || !hadLoss {
					n.Errorf("the session had a loss to accept: %t, %v", hadLoss, err)
				}
				n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
				d.want(n, "n2", "restore state=map[] saved=%!s(<nil>) s", "noted s")
			})
		})
	}
}

func TestEveryPlannedMoveWaitsForABusyWorker(t *testing.T) {
	for name, move := range map[string]func(context.Context, *owners) error{
		"by hand": func(ctx context.Context, n *owners) error {
			_, err := n.rigs["n2"].MoveSession(ctx, noteds, n.room("n2"))
			return err
		},
		"at a stop": func(ctx context.Context, n *owners) error {
			n.members["n1"].SetDraining(true)
			_, _, err := n.rigs["n1"].Peer().HandOverAll(ctx)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDiaries(2)
			bubbleOfOwners(t, 2, func(id string, c *host.Config, l *drivertest.Launcher) {
				d.hooked("save", "restore")(id, c, l)
				c.Pools[0].Size = 1
				l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "report"}, Run: takes(20 * time.Second)})
			}, func(n *owners) {
				n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
				busy := n.rigs["n1"].start(n.Context(), driver.Request{Tool: "report"})
				impatient, cancel := context.WithTimeout(n.Context(), 8*time.Second)
				defer cancel()
				n.rigs["n1"].wantReason(move(impatient, n), errdefs.Deadline)
				if err := errors.Join(move(n.Context(), n), <-busy); err != nil {
					n.Fatal(err)
				}
				n.rigs["n2"].must(driver.Request{Tool: noted, Session: noteds})
				d.want(n, "n2", "restore state=map[] saved=saved by s s", "noted s")
			})
		})
	}
}

func TestMoveByHandIsRefusedIfALimitWouldDropWhatIsSaved(t *testing.T) {
	for name, c := range map[string]struct {
		node, knob string
		change     func(*diary, *host.Config)
	}{
		"slow":            {"n1", "save_timeout", func(d *diary, c *host.Config) { c.SaveTimeout = time.Second; d.slow(2 * time.Second) }},
		"large":           {"n1", "max_saved", func(_ *diary, c *host.Config) { c.MaxSaved = 3 }},
		"large for there": {"n2", "max_saved", func(_ *diary, c *host.Config) { c.MaxSaved = 3 }},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDiaries(2)
			bubbleOfOwners(t, 2, func(id string, cfg *host.Config, l *drivertest.Launcher) {
				d.hooked("save", "restore")(id, cfg, l)
				if id == c.node {
					c.change(d[id], cfg)
				}
			}, func(n *owners) {
				n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
				for _, via := range n.rigs {
					_, err := via.MoveSession(n.Context(), noteds, n.room("n2"))
					if errdefs.ReasonOf(err) != errdefs.Conflict || !strings.Contains(err.Error(), c.knob) {
						n.Errorf("got %v", err)
					} else if hint := errdefs.Of(err).Hint; !strings.Contains(hint, "move_without_save") {
						n.Errorf("the hint is %q", hint)
					}
				}
				n.rigs["n2"].must(driver.Request{Tool: noted, Session: noteds})
				d.want(n, "n2")
			})
		})
	}
}

func TestMoveWithoutSaveAcceptsTheLossOfWhatExceedsALimit(t *testing.T) {
	for _, limited := range []string{"n1", "n2"} {
		t.Run(limited, func(t *testing.T) {
			d := newDiaries(2)
			bubbleOfOwners(t, 2, func(id string, cfg *host.Config, l *drivertest.Launcher) {
				d.hooked("save", "restore")(id, cfg, l)
				cfg.MoveWithoutSave = true
				if id == limited {
					cfg.MaxSaved = 3
				}
			}, func(n *owners) {
				n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
				if _, err := n.rigs["n1"].MoveSession(n.Context(), noteds, n.room("n2")); err != nil {
					n.Fatal(err)
				}
				n.rigs["n2"].must(driver.Request{Tool: noted, Session: noteds})
				if got := len(n.rigs["n2"].sessionsOf()); got != 1 {
					n.Errorf("n2 has %d sessions", got)
				}
			})
		})
	}
}

func TestStuckSaveEndsBeforeTheSessionMoves(t *testing.T) {
	bubbleOfOwners(t, 2, func(_ string, c *host.Config, l *drivertest.Launcher) {
		c.SaveTimeout = time.Second
		l.Hooks = map[string]func(context.Context, *drivertest.Call) ([]byte, error){
			"session_save": untilKilled,
		}
	}, func(n *owners) {
		n.opened("s", "n1")
		home := n.rigs["n1"].sessionsOf()[0].Home
		n.handOver("n1", "n2")
		select {
		case <-n.rigs["n1"].launcher.Worker(home).Done():
		default:
			n.Error("the session is another's, and its hook still runs")
		}
	})
}

func TestMoveThatIsRefusedLeavesTheSessionWhereItIs(t *testing.T) {
	d := newDiaries(3)
	bubbleOfOwners(t, 3, d.hooked(allHooks...), func(n *owners) {
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		gone := n.owner("n2")
		n.members["n2"].Register()
		n.rigs["n1"].wantReason(n.rigs["n1"].Peer().HandOverSession(n.Context(), noteds, gone), errdefs.Fenced)
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		d.want(n, "n1", "open s", "noted s", "save s", "noted s") // no restore: it never left
		n.lose("n1", "n2")
		n.rigs["n2"].must(driver.Request{Tool: noted, Session: noteds})
		d.want(n, "n2", "restore state=map[] saved=%!s(<nil>) s", "noted s") // what was saved had been taken back
	})
}

func TestSessionWithMemoryStaysIfItsSaveHookIsRefused(t *testing.T) {
	for _, reason := range []errdefs.Reason{errdefs.Fenced, errdefs.Draining} {
		t.Run(string(reason), func(t *testing.T) {
			d := newDiaries(2)
			bubbleOfOwners(t, 2, d.hooked(allHooks...), func(n *owners) {
				r := n.rigs["n1"]
				r.must(driver.Request{Tool: noted, Session: noteds})
				r.MarkMemory(noteds)
				d["n1"].failing("save", errdefs.New(reason, "refused"))
				r.wantReason(r.Peer().HandOverSession(n.Context(), noteds, n.owner("n2")), reason)
				n.rigs["n2"].must(driver.Request{Tool: noted, Session: noteds})
				d.want(n, "n1", "open s", "noted s", "save s", "noted s")
			})
		})
	}
}

func TestCallsWaitUntilItIsKnownWhetherTheirSessionHasMoved(t *testing.T) {
	for name, made := range map[string]bool{"made": true, "not made": false} {
		t.Run(name, func(t *testing.T) {
			var f *fickle
			bubbleOfOwners(t, 2, func(id string, c *host.Config, _ *drivertest.Launcher) {
				if id == "n1" {
					node, _ := c.Registry.(*hosttest.Node)
					f = &fickle{Node: node}
					c.Registry = f
				}
			}, func(n *owners) {
				n.opened("s", "n1")
				lost := errdefs.New(errdefs.Deadline, "nobody answers")
				f.set(made, lost, errdefs.New(errdefs.NoQuorum, "nobody answers"))
				if made {
					n.deaf["n1"].Store(true) // it isn't told either
				}
				n.rigs["n1"].wantReason(n.rigs["n1"].Peer().HandOverSession(n.Context(), "s", n.owner("n2")), errdefs.Deadline)
				before := n.runs("n1")
				ctx, cancel := within(time.Minute)
				defer cancel()
				waiting := n.rigs["n1"].start(ctx, driver.Request{Tool: "echo", Session: "s"})
				time.Sleep(2 * time.Second)
				if !made && n.runs("n1") != before {
					n.Error("a call ran although the session may be another's")
				}
				f.set(false, nil, nil)
				if err := <-waiting; err != nil {
					n.Error(err)
				}
				if got := n.runs("n1") == before; got != made {
					n.Errorf("%d calls ran on the old owner, before it was known %d", n.runs("n1"), before)
				}
			})
		})
	}
}

func TestAllSessionsOfANodeAreHandedOver(t *testing.T) {
	d := newDiaries(3)
	bubbleOfOwners(t, 3, d.hooked(allHooks...), func(n *owners) {
		const count = 60
		for i := range count {
			n.rigs["n1"].must(driver.Request{Tool: "echo", Session: driver.SessionID(fmt.Sprint("s", i)), Affinity: driver.AffinityStrictQueue})
		}
		var calls []<-chan error
		for i := range 4 {
			calls = append(calls, n.rigs["n1"].start(n.Context(), driver.Request{Tool: "work", Session: driver.SessionID(fmt.Sprint("s", i))}))
		}
		moved, left, err := n.rigs["n1"].Peer().HandOverAll(n.Context())
		if moved != count || left != 0 || err != nil {
			n.Errorf("%d moved, %d left, %v", moved, left, err)
		}
		for _, c := range calls {
			if err := <-c; err != nil {
				n.Error(err)
			}
		}
		for _, id := range []string{"n2", "n3"} {
			if got := len(n.cluster.Owned(n.members[id])); got != count/2 {
				n.Errorf("%s owns %d", id, got)
			}
		}
		synctest.Wait()
		if s := n.rigs["n1"].Status(); s.Sessions != 0 {
			n.Errorf("%d sessions are in use where none is", s.Sessions)
		}
		for _, w := range n.rigs["n1"].launcher.Live() {
			if w.Pins() != 0 {
				n.Errorf("a worker is pinned by none")
			}
		}
	})
}

func TestSessionsWithoutAPlaceStay(t *testing.T) {
	bubbleOfOwners(t, 2, nil, func(n *owners) {
		n.members["n2"].SetRoom("ml", 2)
		for i := range 5 {
			n.opened(driver.SessionID(fmt.Sprint("s", i)), "n1")
		}
		moved, left, err := n.rigs["n1"].Peer().HandOverAll(n.Context())
		if moved != 2 || left != 3 {
			n.Errorf("%d moved, %d left", moved, left)
		}
		n.rigs["n1"].wantReason(err, errdefs.SessionQuota)
		for i := range 5 {
			n.rigs["n1"].must(driver.Request{Tool: "echo", Session: driver.SessionID(fmt.Sprint("s", i))})
		}
	})
}

func TestHandOverEndsWithItsContext(t *testing.T) {
	bubbleOfOwners(t, 2, nil, func(n *owners) {
		n.opened("s", "n1")
		running := n.rigs["n1"].start(n.Context(), driver.Request{Tool: "busy", Session: "s"})
		ctx, cancel := within(time.Second)
		defer cancel()
		moved, left, err := n.rigs["n1"].Peer().HandOverAll(ctx)
		if moved != 0 || left != 1 {
			n.Errorf("%d moved, %d left", moved, left)
		}
		n.rigs["n1"].wantReason(err, errdefs.Deadline)
		if err := <-running; err != nil {
			n.Error(err)
		}
		n.rigs["n1"].must(driver.Request{Tool: "echo", Session: "s"})
	})
}

func TestEndOfAHandOverKillsNoWorkerForASlowSaveHook(t *testing.T) {
	bubbleOfOwners(t, 2, func(_ string, c *host.Config, l *drivertest.Launcher) {
		c.SaveWait = 15 * time.Minute
		l.Hooks = map[string]func(context.Context, *drivertest.Call) ([]byte, error){
			"session_save": func(context.Context, *drivertest.Call) ([]byte, error) { //nolint:unparam // A hook has this type.
				time.Sleep(30 * time.Second)
				return []byte{0xc0}, nil // None
			},
		}
	}, func(n *owners) {
		n.opened("s", "n1")
		home := n.rigs["n1"].launcher.Worker(n.rigs["n1"].sessionsOf()[0].Home)
		ctx, cancel := within(time.Second)
		defer cancel()
		_, _, err := n.rigs["n1"].Peer().HandOverAll(ctx)
		n.rigs["n1"].wantReason(err, errdefs.Deadline)
		select {
		case <-home.Done():
			n.Error("the worker has ended with the data of its sessions")
		default:
		}
	})
}

func TestOnlyTheOwnerHandsASessionOver(t *testing.T) {
	bubbleOfOwners(t, 2, nil, func(n *owners) {
		n.opened("s", "n1")
		r := n.rigs["n2"]
		r.wantReason(r.Peer().HandOverSession(n.Context(), "s", n.owner("n1")), errdefs.SessionMoved)
		r.wantReason(r.Peer().HandOverSession(n.Context(), "none", n.owner("n1")), errdefs.SessionNotFound)
		n.members["n1"].SetLease(false)
		r = n.rigs["n1"]
		r.wantReason(r.Peer().HandOverSession(n.Context(), "s", n.owner("n2")), errdefs.Fenced)
	})
}

func TestMoveToANodeThatIsNotReachedDoesNotHappen(t *testing.T) {
	d := newDiaries(2)
	bubbleOfOwners(t, 2, d.hooked("save"), func(n *owners) {
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		n.members["n2"].SetReachable(false)
		took := timed(func() {
			n.rigs["n1"].wantReason(n.rigs["n1"].Peer().HandOverSession(n.Context(), noteds, n.owner("n2")), errdefs.HostUnreachable)
		})
		if took > 0 {
			n.Errorf("it took %s", took)
		}
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		d.want(n, "n1", "noted s", "save s", "noted s")
	})
}

func TestStopTriesTheNextNodeForASession(t *testing.T) {
	d := newDiaries(3)
	bubbleOfOwners(t, 3, d.hooked("save"), func(n *owners) {
		n.rigs["n1"].must(driver.Request{Tool: noted, Session: noteds})
		n.members["n2"].SetReachable(false)
		if moved, left, err := n.rigs["n1"].Peer().HandOverAll(n.Context()); moved != 1 || left != 0 || err != nil {
			n.Errorf("%d moved, %d left: %v", moved, left, err)
		}
	})
}
