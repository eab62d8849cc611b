package host_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestFailedAndSlowCallsAreRecordedOnceWithTheirTimes(t *testing.T) {
	var mu sync.Mutex
	var got []string
	observe := func(c *host.Config, l *drivertest.Launcher) {
		one(c, l)
		l.Tools = append(l.Tools,
			drivertest.Tool{Tool: driver.Tool{Name: "second"}, Run: takes(time.Second)},
			drivertest.Tool{Tool: driver.Tool{Name: "instant"}, Run: takes(calllog.MinSlow / 2)})
		c.Record = func(call calllog.Call) {
			mu.Lock()
			defer mu.Unlock()
			got = append(got, fmt.Sprintf("%s %s: %v + %v, failed %t", call.Where.Tool, call.QueueName, call.Queue, call.Tool, call.Err != nil))
		}
	}
	inBubble(t, observe, func(r *rig) {
		first := r.start(r.Context(), driver.Request{Tool: "second", Caller: "first"})
		synctest.Wait()
		r.must(driver.Request{Tool: "second", Caller: "queued"})
		if err := <-first; err != nil {
			r.Error(err)
		}
		r.must(driver.Request{Tool: "instant"})
		r.must(driver.Request{Tool: "second", Caller: "named", CallID: "key", Named: true})
		r.fails(driver.Request{Tool: "absent", Caller: "refused"}, errdefs.ToolNotFound)
		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		slices.Sort(got)
		want := []string{
			"absent refused: 0s + 0s, failed true", "second first: 0s + 1s, failed false",
			"second named: 0s + 1s, failed false", "second queued: 1s + 1s, failed false",
		}
		if !slices.Equal(got, want) {
			r.Errorf("got %q, want %q", got, want)
		}
	})
}
