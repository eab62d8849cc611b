package host_test

import (
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestLargestQueueNameGivesWayInAFullQueue(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flood, other driver.Request
		want         []string // the calls that fail
	}{
		"waiting for a slot":         {driver.Request{Caller: "big"}, driver.Request{Caller: "small"}, []string{"big 4", "big 5", "big 6", "small 2"}},
		"waiting for a session turn": {driver.Request{Session: "big"}, driver.Request{Session: "small"}, []string{"big 4", "big 5", "big 6", "small 2"}},
		"jobs stay": {
			driver.Request{Caller: "big", Metadata: map[string]string{driver.PatientKey: ""}},
			driver.Request{Caller: "small"},
			[]string{"big 6", "small 0", "small 1", "small 2"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			small := quick(&starts{}, func(p *pool.Config) { p.Size, p.QueueSize = 1, 5 })
			inBubble(t, small, func(r *rig) {
				var mu sync.Mutex
				var failed []string
				var calls sync.WaitGroup
				send := func(name string, req driver.Request, count int) {
					req.Tool = "quick"
					for i := range count {
						calls.Go(func() {
							if _, err := r.do(r.Context(), req); err != nil {
								r.wantRan(r.wantReason(err, errdefs.QueueFull), false)
								mu.Lock()
								defer mu.Unlock()
								failed = append(failed, name+" "+strconv.Itoa(i))
							}
						})
						synctest.Wait()
					}
				}
				send("big", c.flood, 7) // one runs, and five wait
				send("small", c.other, 3)
				calls.Wait()
				slices.Sort(failed)
				if !slices.Equal(failed, c.want) {
					r.Errorf("%q have failed, want %q", failed, c.want)
				}
			})
		})
	}
}

// The pool has two slots for a tool of 10 ms, and the flood sends a call every half millisecond.
func TestTenfoldFloodRefusesNoCallOfAnotherQueueName(t *testing.T) {
	limited := func(c *host.Config, l *drivertest.Launcher) {
		quick(&starts{}, func(p *pool.Config) { p.Size, p.QueueSize = 2, 50 })(c, l)
	}
	inBubble(t, limited, func(r *rig) {
		var flood sync.WaitGroup
		defer flood.Wait()
		flood.Go(func() {
			for range 2000 {
				flood.Go(func() { _, _ = r.do(r.Context(), driver.Request{Tool: "quick", Caller: "big"}) })
				time.Sleep(500 * time.Microsecond)
			}
		})
		for range 30 {
			if took := timed(func() { r.must(driver.Request{Tool: "quick", Caller: "small"}) }); took > 30*time.Millisecond {
				r.Errorf("a call of 10 ms took %s", took)
			}
			time.Sleep(7 * time.Millisecond)
		}
	})
}
