//go:build integration

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestSessionLeavesABusyHomeUnlessItsMemoryCannot(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	// Only with async is a call answered that leaves a lock in the memory.
	c := dial(t, p.serve(t, p.adapter(t, "crowded.py"), "--workers", "2", "--set", "queue_timeout=3s", "--set", "session_durability=async"))
	type visit struct {
		PID    int `json:"pid"`
		Visits int `json:"visits"`
	}
	call := func(session, keeps string) (visit, error) {
		return snakepit.Call[visit](t.Context(), c, "visit", map[string]any{"keeps": keeps}, snakepit.Session(session))
	}
	first, err := call("slow", "")
	if err != nil {
		t.Fatal(err)
	}
	neighbours := map[string]string{} // sessions with that home, by what they keep
	for _, keeps := range []string{"", "lock", "homebound"} {
		for n := 0; neighbours[keeps] == ""; n++ {
			session := fmt.Sprint("user-", keeps, n)
			if v, err := call(session, keeps); err != nil {
				t.Fatal(err)
			} else if v.PID == first.PID {
				neighbours[keeps] = session
			}
		}
	}
	long := make(chan error, 1)
	go func() { long <- c.Call(t.Context(), "occupy", nil, nil, snakepit.Session("slow")) }()
	p.awaitFile(t, "busy")

	if v, err := call(neighbours[""], ""); err != nil || v.Visits != 2 || v.PID == first.PID {
		t.Errorf("beside the long call of process %d: %+v, %v", first.PID, v, err)
	}
	stayers := map[string]string{"lock": "can't be pickled", "homebound": "couldn't load"}
	for keeps, why := range stayers {
		_, err := call(neighbours[keeps], "")
		if errdefs.ReasonOf(err) != errdefs.QueueTimeout || !strings.Contains(errdefs.Of(err).Hint, why) {
			t.Errorf("a session with %s: %+v", keeps, err)
		}
	}

	if err := os.Remove(filepath.Join(p.dir, "busy")); err != nil {
		t.Fatal(err)
	}
	if err := <-long; err != nil {
		t.Error(err)
	}
	for keeps := range stayers {
		if v, err := call(neighbours[keeps], ""); err != nil || v != (visit{first.PID, 2}) {
			t.Errorf("afterwards, the session with %s: %+v, %v", keeps, v, err)
		}
	}
}
