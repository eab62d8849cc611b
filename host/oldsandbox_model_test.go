package host_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const sandboxCallers, sandboxSessions = 7, 3

// sandboxModel is a sandboxed pool whose readable path changes while callers come. The seed's bits choose its kind.
type sandboxModel struct {
	*rig

	link     *dataLink
	seed     uint64
	conf     pool.Config
	isBroken atomic.Bool
	isOver   atomic.Bool
	running  sync.WaitGroup
}

func TestReplacementsAloneFailNoCallWithoutCause(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for seed := range uint64(16) {
		runSandboxModel(t, seed, (*sandboxModel).wantCause, (*sandboxModel).replaceAtLeisure)
	}
}

func TestEachAnswerComesFromAPresentSandboxAndThePoolSettles(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for seed := range uint64(16) {
		runSandboxModel(t, seed, func(*sandboxModel, driver.Request, error) {}, (*sandboxModel).disturb)
	}
}

func runSandboxModel(t *testing.T, seed uint64, judge func(*sandboxModel, driver.Request, error), step func(*sandboxModel, *rand.Rand)) {
	t.Helper()
	m := &sandboxModel{link: newLink(t, seed&1 == 0), seed: seed}
	inBubbleNow(t, m.configure, func(r *rig) {
		m.rig = r
		r.ready()
		for caller := range uint64(sandboxCallers) {
			m.running.Go(func() { m.call(caller, judge) })
		}
		random := rand.New(rand.NewPCG(seed, sandboxCallers))
		for range 15 {
			time.Sleep(upTo(random, 2*time.Second))
			step(m, random)
		}
		m.isBroken.Store(false)
		m.link.switchOn()
		m.isOver.Store(true)
		m.running.Wait()
		m.wantSettled()
	})
}

func upTo(random *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(most)))
}

func (m *sandboxModel) configure(c *host.Config, l *drivertest.Launcher) {
	m.link.sharedPool(200*time.Millisecond)(c, l)
	c.Pools[0].Settings.PerSession, c.Pools[0].Spares = m.seed&2 == 0, int(m.seed>>3&1)
	if m.seed&4 == 0 {
		new(remembering).adapter(c, l)
	}
	start := l.OnLaunch
	l.OnLaunch = func(ctx context.Context, spec driver.Spec, n int) error {
		if _, err := os.Stat(m.link.path); err != nil {
			return err
		}
		defer time.Sleep(upTo(rand.New(rand.NewPCG(m.seed, uint64(n))), time.Second))
		return start(ctx, spec, n)
	}
	failStartsWhile(l, m.isBroken.Load)
	m.conf = c.Pools[0]
}

func (m *sandboxModel) replaceAtLeisure(*rand.Rand) {
	time.Sleep(2 * time.Second)
	m.link.switchOn()
}

func (m *sandboxModel) disturb(random *rand.Rand) {
	switch live := m.launcher.Live(); random.IntN(12) {
	case 0:
		_ = os.Remove(m.link.path) // It may be gone already.
	case 1, 2:
		if len(live) > 0 {
			live[random.IntN(len(live))].Crash()
		}
	case 3:
		m.isBroken.Store(true)
	case 4, 5:
		m.isBroken.Store(false)
	case 6:
		m.running.Go(func() { _ = m.Reload(m.Context(), "ml", host.ReloadOptions{}) })
	case 7:
		m.conf.Size = 1 + random.IntN(3)
		if _, err := m.Reconfigure(m.Context(), []pool.Config{m.conf}); err != nil {
			m.Error(err)
		}
	default:
		m.link.switchOn()
	}
}

// sandboxRequest gives caller 0 a hint session, 1 a session that waits for its home, and 2 to 4 one concurrent session.
func sandboxRequest(caller uint64) driver.Request {
	req := driver.Request{Tool: "short"}
	if caller < 5 {
		req.Session, req.Concurrent = driver.SessionID(fmt.Sprint("s", min(caller, 2))), caller >= 2
		req.Affinity = driver.AffinityHome
	}
	if caller == 0 {
		req.Affinity = driver.AffinityHint
	}
	return req
}

func (m *sandboxModel) call(caller uint64, judge func(*sandboxModel, driver.Request, error)) {
	req := sandboxRequest(caller)
	for random := rand.New(rand.NewPCG(m.seed, caller)); !m.isOver.Load(); {
		time.Sleep(upTo(random, time.Second))
		least := m.link.version.Load()
		c, err := m.Open(m.Context(), req)
		if err == nil {
			_, err = c.Recv(m.Context())
		}
		if !m.link.isFile {
			least = m.link.version.Load()
		}
		if err != nil {
			judge(m, req, err)
		} else if got := m.link.versionOf(c.Worker()); got < least {
			m.Errorf("seed %d: caller %d got version %d, want %d", m.seed, caller, got, least)
		}
	}
}

func (m *sandboxModel) wantCause(req driver.Request, err error) {
	wasCut := errdefs.MayHaveRun(err) && !m.link.isFile
	isTold := req.Session != "" && m.conf.Settings.PerSession
	if errdefs.ReasonOf(err) != errdefs.Conflict || (!wasCut && !isTold) {
		m.Errorf("seed %d: %v", m.seed, err)
	}
}

func (m *sandboxModel) wantSettled() {
	time.Sleep(2 * time.Minute)
	for caller := range uint64(sandboxCallers) {
		_, err := m.do(m.Context(), sandboxRequest(caller))
		if m.conf.Settings.PerSession && errdefs.ReasonOf(err) == errdefs.Conflict {
			_, err = m.do(m.Context(), sandboxRequest(caller))
		}
		if err != nil {
			m.Errorf("seed %d: caller %d isn't served: %v", m.seed, caller, err)
		}
	}
	time.Sleep(30 * time.Second)
	want, live := m.conf.Size+m.conf.Spares, m.launcher.Live()
	if m.conf.Settings.PerSession {
		want += sandboxSessions
	}
	if err := m.CheckPool(m.Context(), "ml"); err != nil || len(live) != want {
		m.Errorf("seed %d: %d workers live, want %d; %v", m.seed, len(live), want, err)
	}
	for _, w := range live {
		if m.link.versionOf(w.Spec.Worker) != m.link.version.Load() {
			m.Errorf("seed %d: worker %s has an old sandbox", m.seed, w.Spec.Worker)
		}
	}
}
