package host_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestSessionShowsItsCallsItsLastUseAndItsState(t *testing.T) {
	change := func(c *host.Config, _ *drivertest.Launcher) {
		c.Registry, c.Pools[0].SessionTTL = registry.NewLocal(0), time.Minute
	}
	inBubble(t, change, func(r *rig) {
		details := func() host.SessionDetails {
			r.Helper()
			d, err := r.SessionDetails(r.Context(), "s")
			if err != nil || d.Use == nil {
				r.Fatalf("%+v, %v", d, err)
			}
			return d
		}
		running := r.start(r.Context(), driver.Request{Tool: "work", Session: "s"})
		waiting := r.start(r.Context(), driver.Request{Tool: "echo", Session: "s"})
		if u := details().Use; u.Running != 1 || u.Waiting != 1 || !u.UsedAt.Equal(time.Now()) {
			r.Errorf("with two calls: %+v", u)
		}
		for _, call := range []<-chan error{running, waiting} {
			if err := <-call; err != nil {
				r.Error(err)
			}
		}
		ended := time.Now()
		time.Sleep(20 * time.Second)
		d := details()
		if want := (driver.SessionUse{UsedAt: ended, ExpiresAt: ended.Add(time.Minute)}); *d.Use != want || !d.ExpiresAt.Equal(want.ExpiresAt) {
			r.Errorf("unused: %+v, want %+v", d.Use, want)
		}
		if d.Home == "" || d.Node != "n1" || len(d.State) != 0 {
			r.Errorf("%+v", d)
		}
	})
}

func TestSessionThatIsNotThereHasNoDetails(t *testing.T) {
	change := func(c *host.Config, _ *drivertest.Launcher) { c.Pools[0].SessionTTL = time.Minute }
	inBubble(t, change, func(r *rig) {
		_, err := r.SessionDetails(r.Context(), "s")
		r.wantReason(err, errdefs.SessionNotFound)
		r.must(driver.Request{Tool: "echo", Session: "s"})
		time.Sleep(3 * time.Minute)
		_, err = r.SessionDetails(r.Context(), "s")
		r.wantReason(err, errdefs.SessionExpired)
	})
}

func TestAnyNodeShowsASessionAndItsStateWithoutItsOwnerToo(t *testing.T) {
	bubbleOf(t, 2, nil, func(n *nodes) {
		n.opened("s", "n1")
		record, err := n.members["n1"].Session(n.Context(), "s")
		if err != nil {
			n.Fatal(err)
		}
		if _, err = n.members["n1"].SetState(n.Context(), "s", record.Epoch, driver.StateChange{Key: "k", Value: []byte("v")}); err != nil {
			n.Fatal(err)
		}
		for _, c := range []struct{ reachable, known bool }{{true, true}, {false, false}} {
			n.members["n1"].SetReachable(c.reachable)
			d, err := n.rigs["n2"].SessionDetails(n.Context(), "s")
			if err != nil || d.Node != "n1" || !d.Away || string(d.State["k"].Bytes) != "v" || (d.Use != nil) != c.known || !d.ExpiresAt.IsZero() {
				n.Errorf("reachable %v: %+v, %v", c.reachable, d, err)
			}
		}
		n.members["n1"].SetReachable(true)
	})
}
