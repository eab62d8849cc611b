package host_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restarts are hosts, one after the other, on one registry. The time to live is an hour.
type restarts struct {
	*rig

	change    func(*host.Config, *drivertest.Launcher)
	registry  *registry.Local
	pool      string
	lastCalls []byte
}

func newRestarts(t *testing.T, room int, d *diary) *restarts {
	t.Helper()
	r := &restarts{registry: registry.NewLocal(room), pool: "ml"}
	r.change = func(c *host.Config, l *drivertest.Launcher) {
		c.Registry, c.MaxSessions, c.Pools[0].Name = r.registry, room, r.pool
		d.hooked("close")(c, l)
	}
	r.rig = newRig(t, r.change)
	return r
}

func (r *restarts) end() {
	r.Helper()
	r.Handover().Leave()
	err := r.stop()
	if err == nil {
		r.lastCalls, err = r.Handover().LastCalls(r.Context())
	}
	if err != nil {
		r.Fatal(err)
	}
}

func (r *restarts) begin() {
	r.Helper()
	r.rig = newRig(r.T, func(c *host.Config, l *drivertest.Launcher) { l.Inherit(r.launcher); r.change(c, l) }, func(h *host.Host) {
		if err := h.Handover().TakeLastCalls(r.Context(), r.lastCalls); err != nil {
			r.Fatal(err)
		}
	})
	r.ready()
}

func (r *restarts) twoRestartsIn(span time.Duration) {
	r.Helper()
	for range 2 {
		time.Sleep(span / 2)
		r.end()
		r.begin()
	}
}

func TestServiceThatRestartsWithinItsTTLIsNeverRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRestarts(t, 40, &diary{})
		for round := range 20 {
			var users sync.WaitGroup
			for user := range 10 {
				users.Go(func() { r.wave("echo", fmt.Sprint(round, "-", user, "-"), 1) })
			}
			users.Wait()
			r.twoRestartsIn(20 * time.Minute)
		}
	})
}

func TestIdleSessionsOutliveRestartsUntilANewOneLacksRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &diary{}
		r := newRestarts(t, 3, d)
		r.wave("echo", "old", 3)
		r.twoRestartsIn(time.Hour)
		r.fails(driver.Request{Tool: "echo", Session: "early"}, errdefs.SessionQuota)
		r.twoRestartsIn(time.Hour)
		r.wantOpen(3)
		r.inSession("old0")
		r.wave("echo", "new", 2)
		r.wantOpen(3)
		r.inSession("old0")
		r.fails(driver.Request{Tool: "echo", Session: "one too many"}, errdefs.SessionQuota)
		if hooks := d.taken(); len(hooks) != 2 {
			t.Errorf("the close hooks: %q", hooks)
		}
	})
}

func TestIdleSessionsOfARemovedPoolMakeRoomToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRestarts(t, 2, &diary{})
		r.wave("echo", "old", 2)
		r.pool = "other"
		r.twoRestartsIn(90 * time.Minute)
		r.wave("echo", "new", 2)
		r.wantOpen(2)
	})
}

func TestLastCallOfAnEarlierSessionUnderTheSameIDIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRestarts(t, 1, &diary{})
		r.wave("echo", "s", 1)
		r.end()
		stale := r.lastCalls
		r.begin()
		time.Sleep(2 * time.Hour)
		r.wave("echo", "s", 1)
		r.end()
		r.lastCalls = stale
		r.begin()
		r.fails(driver.Request{Tool: "echo", Session: "new"}, errdefs.SessionQuota)
	})
}

func TestClockThatIsSetBackExpiresNoSessionEarly(t *testing.T) {
	var r *restarts
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(24 * time.Hour)
		r = newRestarts(t, 1, &diary{})
		r.wave("echo", "s", 1)
		r.end()
	})
	synctest.Test(t, func(t *testing.T) { // Its clock begins a day earlier.
		r.rig = &rig{T: t, launcher: &drivertest.Launcher{}}
		r.begin()
		r.twoRestartsIn(time.Hour)
		r.fails(driver.Request{Tool: "echo", Session: "new"}, errdefs.SessionQuota)
		time.Sleep(time.Second)
		r.wave("echo", "new", 1)
	})
}

func TestRefusalForWorkersExpiresNoSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRestarts(t, 40, &diary{})
		r.must(driver.Request{Tool: "echo", Session: "old"})
		plain := r.change
		r.change = func(c *host.Config, l *drivertest.Launcher) {
			plain(c, l)
			own := pool.Config{Name: "own", Command: c.Pools[0].Command}
			own.Settings.PerSession, own.SessionWorkers.Max = true, 1
			c.Pools = append(c.Pools, own)
		}
		r.twoRestartsIn(90 * time.Minute)
		r.must(driver.Request{Pool: "own", Tool: "echo", Session: "first"})
		r.fails(driver.Request{Pool: "own", Tool: "echo", Session: "second"}, errdefs.SessionQuota)
		r.must(driver.Request{Pool: "ml", Tool: "echo", Session: "old", MustExist: true})
	})
}

func TestTimeInWhichACallMayHaveRunWithoutAHostIsNotIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRestarts(t, 1, &diary{})
		r.must(driver.Request{Tool: "echo", Session: "old"})
		plain := r.change
		r.change = func(c *host.Config, l *drivertest.Launcher) {
			plain(c, l)
			c.ResumeWait = 10 * time.Minute
		}
		r.twoRestartsIn(65 * time.Minute)
		r.fails(driver.Request{Tool: "echo", Session: "new"}, errdefs.SessionQuota)
		time.Sleep(6 * time.Minute)
		r.must(driver.Request{Tool: "echo", Session: "new"})
	})
}
