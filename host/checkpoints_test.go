package host_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
)

// memoryRig is a host with one worker of four slots, whose adapter has no hooks.
type memoryRig struct {
	*rig

	adapter  keeping
	registry *registry.Local

	saves       atomic.Int32 // checkpoints that the worker was asked for
	running     atomic.Int32 // calls of the tool wait
	savesInCall atomic.Int32 // checkpoints that were asked for while such a call ran

	mu      sync.Mutex // guards the fields below
	failure map[string]error
	log     bytes.Buffer
}

func inMemoryBubble(t *testing.T, settings checkpoint.Settings, test func(r *memoryRig)) {
	t.Helper()
	m := &memoryRig{registry: registry.NewLocal(0), failure: map[string]error{}}
	m.adapter.hasNoHooks, m.adapter.onMemory = true, m.onMemory
	configure := func(c *host.Config, l *drivertest.Launcher) {
		m.adapter.adapter(nil)(c, l)
		l.Slots = 4
		l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "wait"}, Run: m.wait})
		c.Registry, c.Pools[0].Memory = m.registry, settings
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: &m.log, Mutex: &m.mu, Level: hclog.Error})
	}
	inBubble(t, configure, func(r *rig) {
		m.rig = r
		r.ready()
		test(m)
	})
}

func (m *memoryRig) onMemory(tool string, _ driver.WorkerID) error {
	if tool == checkpoint.SaveTool {
		m.saves.Add(1)
		m.savesInCall.Add(min(m.running.Load(), 1))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failure[tool]
}

// fail makes each later load or save fail with err.
func (m *memoryRig) fail(tool string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failure[tool] = err
}

func (m *memoryRig) timesLogged(text string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Count(m.log.String(), text)
}

// wait is a tool that takes as long as its payload says.
func (m *memoryRig) wait(ctx context.Context, c *drivertest.Call) ([]byte, error) {
	m.running.Add(1)
	defer m.running.Add(-1)
	d, err := time.ParseDuration(string(c.Payload))
	if err != nil {
		return nil, err
	}
	return takes(d)(ctx, c)
}

// write adds to the memory of a concurrent session.
func (m *memoryRig) write(id driver.SessionID) {
	m.Helper()
	m.must(driver.Request{Tool: "say_to_memory", Session: id, Concurrent: true, Payload: []byte(".")})
}

func (m *memoryRig) startWait(d time.Duration) <-chan error {
	ctx, cancel := context.WithTimeout(m.Context(), time.Hour)
	m.Cleanup(cancel)
	return m.start(ctx, driver.Request{Tool: "wait", Session: "s", Payload: fmt.Append(nil, d)})
}

func (m *memoryRig) wantSaves(want int32) {
	m.Helper()
	synctest.Wait()
	if got, inCall := m.saves.Load(), m.savesInCall.Load(); got != want || inCall > 0 {
		m.Errorf("%d checkpoints, %d of them during a call; want %d between calls", got, inCall, want)
	}
}

func TestLongCallMakesItsSessionWaitForACheckpointOnlyOnce(t *testing.T) {
	inMemoryBubble(t, checkpoint.Settings{}, func(r *memoryRig) {
		r.write("s")
		long := r.startWait(20 * time.Second)
		time.Sleep(6 * time.Second)
		var waits []time.Duration
		for range 4 { // The end of the first call makes the checkpoint due.
			waits = append(waits, timed(func() { r.write("s") }))
			synctest.Wait()
		}
		if want := []time.Duration{0, 250 * time.Millisecond, 0, 0}; !slices.Equal(waits, want) {
			r.Errorf("the calls waited for %v, want %v", waits, want)
		}
		r.wantSaves(0)
		if err := <-long; err != nil {
			r.Fatal(err)
		}
		r.wantSaves(1)
	})
}

func TestCheckpointWaitsLongerUntilOverlappingCallsLeaveAGap(t *testing.T) {
	inMemoryBubble(t, checkpoint.Settings{}, func(r *memoryRig) {
		r.write("s")
		var calls []<-chan error
		for i := 0; i < 40 && r.saves.Load() == 0; i++ { // Three or four always run.
			calls = append(calls, r.startWait(1300*time.Millisecond))
			time.Sleep(400 * time.Millisecond)
		}
		r.wantSaves(1)
		for _, done := range calls {
			if err := <-done; err != nil {
				r.Error(err)
			}
		}
	})
}

func TestSessionWithoutAGapForAMinuteIsLoggedOnce(t *testing.T) {
	inMemoryBubble(t, checkpoint.Settings{}, func(r *memoryRig) {
		r.write("s")
		long := r.startWait(3 * time.Minute)
		for _, want := range []int{0, 0, 1, 1} {
			time.Sleep(40 * time.Second)
			r.write("s")
			time.Sleep(time.Second)
			if got := r.timesLogged("leave no gap"); got != want {
				r.Errorf("logged %d times, want %d", got, want)
			}
		}
		if err := <-long; err != nil {
			r.Fatal(err)
		}
	})
}
