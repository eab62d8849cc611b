package host_test

import (
	"context"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// lateWrites commits a write after a delay even if its caller has left, as Raft does.
type lateWrites struct {
	*registry.Local

	delay time.Duration
}

func (l lateWrites) SetState(ctx context.Context, id driver.SessionID, epoch uint64, changes ...driver.StateChange) (version uint64, err error) {
	committed := make(chan uint64, 1)
	time.AfterFunc(l.delay, func() {
		version, _ := l.Local.SetState(context.WithoutCancel(ctx), id, epoch, changes...)
		committed <- version
	})
	select {
	case version := <-committed:
		return version, nil
	case <-ctx.Done():
		return 0, errdefs.Ended(ctx, "while the write was under way")
	}
}

func withLateWrites(delay time.Duration) func(*host.Config, *drivertest.Launcher) {
	return func(cfg *host.Config, l *drivertest.Launcher) {
		carrying(cfg, l)
		cfg.Registry = lateWrites{registry.NewLocal(0), delay}
		l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "abandon"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
			go func() { _, _ = c.Host(ctx, "snakepit.state.set", c.Payload) }()
			<-ctx.Done()
			return nil, ctx.Err()
		}})
	}
}

func (r *rig) abandonWrite(id driver.SessionID) {
	r.Helper()
	ctx, cancel := context.WithCancel(r.Context())
	ended := r.start(ctx, driver.Request{Tool: "abandon", Session: id, Payload: packed(r.T, map[string]any{"key": "x", "value": []byte("late")})})
	cancel()
	r.wantReason(<-ended, errdefs.Cancelled)
}

func TestNextCallReadsTheWriteOfACancelledCall(t *testing.T) {
	inBubble(t, withLateWrites(300*time.Millisecond), func(r *rig) {
		for id, concurrent := range map[driver.SessionID]bool{"ordered": false, "concurrent": true} {
			r.must(driver.Request{Tool: "get", Session: id, Concurrent: concurrent})
			r.abandonWrite(id)
			if got := r.carried(id); len(got) > 0 {
				r.Errorf("session %s: a call carries %q while a write is under way", id, got)
			}
			r.wantStateOf(id, map[string]string{"x": "late"})
		}
	})
}

func TestWriteThatIsStuckHoldsReadsUpForASecond(t *testing.T) {
	const delay = 5 * time.Second
	inBubble(t, withLateWrites(delay), func(r *rig) {
		r.abandonWrite("a")
		began := time.Now()
		r.wantStateOf("a", map[string]string{})
		if took := time.Since(began); took != time.Second {
			r.Errorf("the read took %s", took)
		}
		time.Sleep(delay)
	})
}
