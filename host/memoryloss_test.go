package host_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
)

func TestSessionsThatLoseTheirWorkersMemoryAreLoggedInOneLine(t *testing.T) {
	var log bytes.Buffer
	change := func(c *host.Config, _ *drivertest.Launcher) {
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Error})
		c.Pools[0].Size = 3
	}
	inBubble(t, change, func(r *rig) {
		r.ready()
		homes := map[driver.WorkerID]bool{}
		for _, id := range []driver.SessionID{"a", "b", "c", "d"} {
			homes[r.opened(driver.Request{Session: id})] = true
		}
		for _, w := range r.Workers("") { // one may have no session
			r.launcher.Worker(w.ID).Crash()
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if got := log.String(); strings.Count(got, "were the homes of sessions") != 1 || !strings.Contains(got, "sessions=4") {
			t.Errorf("%d homes died, and the log says %q", len(homes), got)
		}
	})
}
