package host_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
)

func slowSaves(hook, store time.Duration) *keeping {
	return &keeping{
		onHook: func(name string, _ *drivertest.Call) error {
			if name == "save" {
				time.Sleep(hook)
			}
			return nil
		},
		onMemory: func(tool string, _ driver.WorkerID) error {
			if tool == checkpoint.SaveTool {
				time.Sleep(store)
			}
			return nil
		},
	}
}

func TestStopKeepsWhatSlowAndLargeSavesGive(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sessions    int
		hook, store time.Duration
		text        string
	}{
		"many hooks":          {sessions: 100, hook: time.Second, text: "a"},
		"many checkpoints":    {sessions: 200, store: 3 * time.Second, text: "a"},
		"beyond save_timeout": {sessions: 2, hook: 40 * time.Second, text: "a"},
		"beyond max_saved":    {sessions: 1, text: strings.Repeat("a", 2<<20)},
	} {
		t.Run(name, func(t *testing.T) {
			k, registry := slowSaves(c.hook, c.store), registry.NewLocal(0)
			inBubble(t, keptIn(registry, k, func(c *host.Config) { c.SaveWait = 15 * time.Minute }), func(r *rig) {
				for i := range c.sessions {
					r.carries(driver.SessionID(fmt.Sprint(i)), c.text, c.text)
				}
				if err := r.stop(); err != nil {
					r.Fatal(err)
				}
				next := newRig(r.T, keptIn(registry, k, func(c *host.Config) { c.SaveWait = 15 * time.Minute }))
				for i := range c.sessions {
					if h, err := next.tell("say", driver.SessionID(fmt.Sprint(i)), "!"); err != nil || h.Carried != c.text+"!" {
						r.Errorf("session %d has %d bytes, error %v", i, len(h.Carried), err)
					}
				}
				if err := next.stop(); err != nil {
					r.Error(err)
				}
			})
		})
	}
}

func TestStopStoresEachSaveBeforeTheNextHookHasEnded(t *testing.T) {
	registry := registry.NewLocal(0)
	limit := func(c *host.Config) { c.SaveWait = 5 * time.Minute }
	inBubble(t, keptIn(registry, slowSaves(10*time.Second, 0), limit), func(r *rig) {
		for i := range 5 {
			r.carries(driver.SessionID(fmt.Sprint(i)), "a", "a")
		}
		stopped := make(chan error)
		go func() { stopped <- r.stop() }()
		time.Sleep(31 * time.Second)
		stored := slices.DeleteFunc(registry.Memories().Rows(), func(row checkpoint.Row) bool { return row.Manifest.IsZero() })
		if err := <-stopped; err != nil || len(stored) != 3 {
			r.Errorf("%d saves were stored after three hooks, and the stop ends with %v", len(stored), err)
		}
	})
}

func TestSavesOfAStopShareTheirTimeWithTheWaitForJobs(t *testing.T) {
	limit := func(c *host.Config) { c.SaveWait = 5 * time.Minute }
	inBubble(t, keptIn(registry.NewLocal(0), slowSaves(time.Second, 0), limit), func(r *rig) {
		for i := range 300 {
			r.carries(driver.SessionID(fmt.Sprint(i)), "a", "a")
		}
		r.NoteStop()
		time.Sleep(4 * time.Minute)
		took := timed(func() {
			if err := r.stop(); err != nil {
				r.Error(err)
			}
		})
		if took < time.Minute || took > 2*time.Minute {
			r.Errorf("the stop has taken %s", took)
		}
	})
}
