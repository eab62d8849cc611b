package host_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restored records a session as a backup does: without an owner.
func (n *nodes) restored(id host.SessionID, pool string) {
	n.Helper()
	if _, err := n.members["n1"].MemoryRegistry.OpenSession(n.Context(), host.Session{ID: id, Pool: pool}); err != nil {
		n.Fatal(err)
	}
}

func TestCallsOfARestoredSessionWaitForItsOwner(t *testing.T) {
	bubbleOf(t, 2, nil, func(n *nodes) {
		n.restored("s", n.rigs["n1"].Workers("")[0].Pool)
		places := make(chan string)
		for _, via := range []string{"n1", "n2"} {
			go func() { places <- n.where(via, host.Request{Tool: "echo", Session: "s"}) }()
		}
		time.Sleep(time.Second)
		if runs := n.runs("n1") + n.runs("n2"); runs != 0 {
			n.Errorf("%d calls have run before the session had an owner", runs)
		}
		n.move("s", "n2")
		for range 2 {
			if place := <-places; place != "n2" {
				n.Errorf("a call has run on %s", place)
			}
		}
	})
}

func TestRestoredSessionCanBeClosedWithoutAnOwner(t *testing.T) {
	bubbleOf(t, 2, nil, func(n *nodes) {
		for id, pool := range map[host.SessionID]string{"waits": n.rigs["n1"].Workers("")[0].Pool, "poolless": "gone"} {
			n.restored(id, pool)
			if err := n.rigs["n2"].CloseSession(n.Context(), id); err != nil {
				n.Errorf("closing %s: %v", id, err)
			}
			_, err := n.members["n1"].Session(n.Context(), id)
			n.wantError(string(id), err, errdefs.SessionNotFound)
		}
	})
}
