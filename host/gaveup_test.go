package host_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// stubborn is fuse with one worker, and two tools that only a kill ends.
func stubborn(c *host.Config, l *drivertest.Launcher) {
	threads(1)(c, l)
	fuse(c, l)
	c.Pools[0].Barrier.ExitCodes, c.Pools[0].Barrier.Taint = []int{137}, time.Minute
	run := func(_ context.Context, c *drivertest.Call) ([]byte, error) {
		<-c.Killed()
		return nil, context.Canceled
	}
	l.Tools = append(l.Tools,
		drivertest.Tool{Tool: driver.Tool{Name: "limited", Timeout: time.Minute}, Run: run},
		drivertest.Tool{Tool: driver.Tool{Name: "killable", Cancel: "kill"}, Run: run})
}

func TestCallersThatGiveUpNeverCloseThePool(t *testing.T) {
	inBubble(t, stubborn, func(r *rig) {
		for range 4 {
			for _, tool := range []string{"stuck", "limited", "killable"} {
				if _, lives := r.reclaimed(tool, 1); lives {
					r.Fatalf("the worker of %s wasn't killed", tool)
				}
				synctest.Wait()
				if s := r.settled(); s.Breaker.Failures != 0 || s.Ready != 1 {
					r.Fatalf("after a cancel of %s: %+v", tool, s)
				}
				ctx, cancel := context.WithTimeout(r.Context(), time.Second)
				r.wantReason(<-r.start(ctx, driver.Request{Tool: tool}), errdefs.Deadline)
				cancel()
			}
		}
		r.must(driver.Request{Tool: "echo"})
	})
}

func TestKillsForAToolsOwnTimeoutOpenTheBreaker(t *testing.T) {
	inBubble(t, stubborn, func(r *rig) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Hour)
		defer cancel()
		for range 3 {
			r.wantReason(<-r.start(ctx, driver.Request{Tool: "limited"}), errdefs.Deadline)
		}
		time.Sleep(time.Second)
		r.wantBreaker(poolstatus.BreakerOpen)
	})
}
