package host_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
)

// TestMemoryAgainstItsModel lets sessions talk through reloads, sleep, busy homes, upgrades and crashes. Only a
// crash may take anything from a session, and never from a sync memory, or from an async one that isn't told.
func TestMemoryAgainstItsModel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		rapid.Check(struct{ *testing.T }{t}, func(rt *rapid.T) {
			m := &memoryModel{rt: rt, registry: registry.NewLocal(0), isSync: rapid.Bool().Draw(rt, "sync")}
			m.adapter.hasNoHooks = rapid.Bool().Draw(rt, "no hooks")
			m.adapter.hasBatchTool = m.adapter.hasNoHooks && rapid.Bool().Draw(rt, "batch tool")
			m.moveAfter = rapid.SampledFrom([]time.Duration{0, soon}).Draw(rt, "move_after")
			m.start(t)
			defer func() { _ = m.stop() }()
			rt.Repeat(map[string]func(*rapid.T){
				"talk":    func(*rapid.T) { m.talk() },
				"reload":  func(*rapid.T) { m.reloadWhileAllTalk() },
				"occupy":  func(*rapid.T) { m.talkBesideLongCall() },
				"upgrade": func(*rapid.T) { m.upgrade() },
				"crash":   func(*rapid.T) { m.crash() },
				"pause":   func(*rapid.T) { time.Sleep(time.Duration(rapid.IntRange(1, 12).Draw(rt, "seconds")) * time.Second) },
			})
			m.talk()
		})
	})
}

type memoryModel struct {
	*rig

	rt        *rapid.T
	adapter   keeping
	registry  *registry.Local
	isSync    bool
	version   int
	moveAfter time.Duration
	sessions  [4]modelledSession // the even ones use their memory, and all do without hooks
}

type modelledSession struct {
	carried, memory string
	mayHaveCrashed  bool
}

func (m *memoryModel) start(t *testing.T) {
	t.Helper()
	m.rig = newRig(t, func(c *host.Config, l *drivertest.Launcher) {
		m.adapter.adapter(m.rig)(c, l)
		c.Registry = m.registry
		pool := &c.Pools[0]
		pool.Size, pool.Command.Adapter = 2, fmt.Sprint("version", m.version, ".py")
		pool.Memory = checkpoint.Settings{Sync: m.isSync, SleepAfter: 8 * time.Second, MoveAfter: m.moveAfter}
	})
	m.ready()
}

// talk has all sessions say something at once.
func (m *memoryModel) talk() {
	var all sync.WaitGroup
	var errs [len(m.sessions)]error
	for i := range m.sessions {
		all.Go(func() { errs[i] = m.say(i) })
	}
	all.Wait()
	for i, err := range errs {
		if err != nil {
			m.rt.Fatalf("session %d: %+v", i, err)
		}
	}
}

func (m *memoryModel) say(i int) error {
	s, tool := &m.sessions[i], "say"
	s.carried += "."
	if i%2 == 0 || m.adapter.hasNoHooks {
		s.memory, tool = s.memory+".", "say_to_memory"
	}
	h, err := m.tell(tool, driver.SessionID(fmt.Sprint("s", i)), ".")
	mayLoseMemory := s.mayHaveCrashed && !m.isSync && h.Loss != ""
	switch {
	case err != nil:
		return err
	case h.Carried != s.carried && !s.mayHaveCrashed && !m.adapter.hasNoHooks, h.Memory != s.memory && !mayLoseMemory, h.Loss != "" && !s.mayHaveCrashed:
		return fmt.Errorf("heard %+v, want %+v", h, *s)
	}
	*s = modelledSession{carried: h.Carried, memory: h.Memory}
	return nil
}

// talkBesideLongCall has all sessions talk while one worker is taken. That outlasts queue_timeout, unless hooks keep
// the sessions at their homes. The workers may be replaced meanwhile.
func (m *memoryModel) talkBesideLongCall() {
	tool := "work"
	if m.adapter.hasNoHooks {
		tool = "busy"
	}
	long := m.rig.start(m.Context(), driver.Request{Tool: tool})
	if rapid.Bool().Draw(m.rt, "with a reload") {
		m.reloadWhileAllTalk()
	}
	m.talk()
	if err := <-long; err != nil {
		m.rt.Fatal(err)
	}
}

func (m *memoryModel) reloadWhileAllTalk() {
	reloaded := make(chan error, 1)
	go func() { reloaded <- m.Reload(m.Context(), "ml", host.ReloadOptions{}) }()
	m.talk()
	if err := <-reloaded; err != nil {
		m.rt.Fatal(err)
	}
}

func (m *memoryModel) upgrade() {
	var replaced []string
	if rapid.Bool().Draw(m.rt, "new code") {
		replaced = []string{"ml"}
		m.version++
	}
	if err := m.leave(replaced...); err != nil {
		m.rt.Fatal(err)
	}
	m.start(m.T)
}

func (m *memoryModel) crash() {
	synctest.Wait()
	live := m.launcher.Live()
	live[rapid.IntRange(0, 1).Draw(m.rt, "worker")%len(live)].Crash()
	for i := range m.sessions {
		m.sessions[i].mayHaveCrashed = true
	}
	time.Sleep(time.Millisecond)
	m.talk() // Crashes in a row would open the breaker.
	m.ready()
}
