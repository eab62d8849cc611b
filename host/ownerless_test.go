package host_test

import (
	"errors"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restored records a session as a backup does: without an owner.
func (n *nodes) restored(id driver.SessionID, pool string) {
	n.Helper()
	if _, err := n.members["n1"].Local.OpenSession(n.Context(), driver.Session{ID: id, Pool: pool}); err != nil {
		n.Fatal(err)
	}
}

func TestCallsOfARestoredSessionWaitForItsOwner(t *testing.T) {
	bubbleOf(t, 3, func(id string, c *host.Config, _ *drivertest.Launcher) {
		if id == "n3" {
			c.Pools[0].Name = "other"
		}
	}, func(n *nodes) {
		pool := n.rigs["n1"].Workers("")[0].Pool
		n.restored("s", pool)
		places := make(chan string)
		for _, via := range []string{"n1", "n2", "n3"} {
			go func() { places <- n.where(via, driver.Request{Tool: "echo", Session: "s", Pool: pool}) }()
		}
		time.Sleep(time.Second)
		if runs := n.runs("n1") + n.runs("n2"); runs != 0 {
			n.Errorf("%d calls have run before the session had an owner", runs)
		}
		if list, err := n.rigs["n1"].SessionStatuses(n.Context(), ""); err != nil || len(list) != 1 || list[0].Node != "" {
			n.Errorf("sessions: %+v, %v", list, err)
		}
		n.move("s", "n2")
		for range 3 {
			if place := <-places; place != "n2" {
				n.Errorf("a call has run on %s", place)
			}
		}
	})
}

func TestCloseOfARestoredSessionWaitsForItsOwner(t *testing.T) {
	bubbleOf(t, 2, nil, func(n *nodes) {
		n.restored("s", n.rigs["n1"].Workers("")[0].Pool)
		closed := make(chan error)
		go func() { closed <- n.rigs["n1"].CloseSession(n.Context(), "s") }()
		time.Sleep(time.Second)
		n.move("s", "n2")
		if err := <-closed; err != nil {
			n.Error(err)
		}
		_, err := n.members["n1"].Session(n.Context(), "s")
		n.wantError("the closed session", err, errdefs.SessionNotFound)
	})
}

func TestRestoredSessionIsEndedWithoutAnOwnerByForceOrWithoutItsPool(t *testing.T) {
	bubbleOf(t, 2, nil, func(n *nodes) {
		n.restored("forced", n.rigs["n1"].Workers("")[0].Pool)
		n.restored("poolless", "gone")
		if err := errors.Join(n.rigs["n2"].TerminateSession(n.Context(), "forced"), n.rigs["n2"].CloseSession(n.Context(), "poolless")); err != nil {
			n.Error(err)
		}
		if left, err := n.members["n1"].Sessions(n.Context()); err != nil || len(left) > 0 {
			n.Errorf("sessions: %+v, %v", left, err)
		}
	})
}
