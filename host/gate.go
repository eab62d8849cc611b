package host

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
)

// gate counts the calls that are under way and, once the host shuts down, keeps new ones
// out. A call is inside from before it waits for anything until its slot is free again,
// even when its caller has left long before.
type gate struct {
	inside atomic.Int64
	stage  atomic.Int32
	empty  chan struct{} // holds a token after the last call has left a gate that isn't open
}

// The stages of a gate, in order.
const (
	gateOpen     int32 = iota
	gateDraining       // lets in only calls with alsoWhileDraining
	gateClosed         // lets in no call, and only hooks with alsoWhenClosed
)

// admission says at which stages a call may enter the gate.
type admission int

const (
	onlyWhileOpen     admission = iota // a new call
	alsoWhileDraining                  // a call that a call inside waits for, a further attempt, or a hook
	alsoWhenClosed                     // a hook that saves a session for the next host
)

func newGate() *gate { return &gate{empty: make(chan struct{}, 1)} }

// enter counts the call before it reads the stage, and shut sets the stage before wait
// reads the count. So either the call is refused, or wait sees it.
func (g *gate) enter(a admission) error {
	g.inside.Add(1)
	stage := g.stage.Load()
	if stage == gateOpen || (stage == gateDraining && a == alsoWhileDraining) || a == alsoWhenClosed {
		return nil
	}
	g.leave()
	return driver.Draining()
}

// leave uncounts a call.
func (g *gate) leave() {
	if g.inside.Add(-1) == 0 && g.stage.Load() != gateOpen {
		select {
		case g.empty <- struct{}{}:
		default:
		}
	}
}

func (g *gate) shut(stage int32) { g.stage.Store(stage) }

// wait blocks until no call is inside or ctx is done, and reports whether the gate is
// empty.
func (g *gate) wait(ctx context.Context) bool {
	for g.inside.Load() > 0 {
		select {
		case <-g.empty:
		case <-ctx.Done():
			return g.inside.Load() == 0
		}
	}
	return true
}

// waitFor is wait for at most d.
func (g *gate) waitFor(ctx context.Context, d time.Duration) bool {
	bounded, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	return g.wait(bounded)
}

// sleep waits for d, or until ctx ends or the host ends its running calls. It reports
// whether it waited for the whole time.
func (h *Host) sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
	case <-h.stopping:
	}
	return false
}
