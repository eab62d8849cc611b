package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// bigState is a state of 60 KiB that says which write it comes from.
func bigState(write int) (all []driver.StateChange) {
	for k := range 15 {
		all = append(all, driver.StateChange{Key: fmt.Sprint("k", k), Value: bytes.Repeat([]byte{byte(write)}, 4000)})
	}
	return all
}

func wantState(t *testing.T, n *Node, id driver.SessionID, write int) {
	t.Helper()
	state, err := n.State(t.Context(), id)
	if err != nil || len(state) != 15 || state["k7"].Bytes[0] != byte(write) {
		t.Errorf("session %s has another state than write %d left: %d keys (%v)", id, write, len(state), err)
	}
}

// TestLogFollowsWhatIsStoredAndNotWhatWasWritten writes 60 MiB, of which 1 MiB remains.
func TestLogFollowsWhatIsStoredAndNotWhatWasWritten(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const writes, sessions = 1000, 16
	dir := t.TempDir()
	n := openNode(t, dir)
	opened := make([]driver.Session, sessions)
	if err := share(sessions, writes, func(caller, i int) (err error) {
		if opened[caller].ID == "" {
			if opened[caller], err = n.OpenSession(t.Context(), sampleSession(fmt.Sprint(caller))); err != nil {
				return err
			}
		}
		_, err = n.SetState(t.Context(), opened[caller].ID, opened[caller].Epoch, bigState(i)...)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	last, err := n.OpenSession(t.Context(), sampleSession("last"))
	if err == nil {
		_, err = n.SetState(t.Context(), last.ID, last.Epoch, bigState(writes)...)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	st, err := os.Stat(filepath.Join(dir, logFile))
	if err != nil || st.Size() > 5*minLogBytes {
		t.Errorf("the log takes %d MiB (%v)", st.Size()>>20, err)
	}
	n = openNode(t, dir)
	wantState(t, n, last.ID, writes)
	if left := n.disk.size.after(0); left > 3*minLogBytes {
		t.Errorf("a start reads %d MiB", left>>20)
	}
}

// TestHoleThatTheSnapshotCoversIsNoDamage has a log as earlier versions left it on a node
// that was sent a snapshot.
func TestHoleThatTheSnapshotCoversIsNoDamage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := openNode(t, dir)
	for i := range 20 {
		if i == 15 {
			if err := n.raft.Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := n.OpenSession(t.Context(), sampleSession(fmt.Sprint(i))); err != nil {
			t.Fatal(err)
		}
	}
	n.fail(context.Canceled) // without a last snapshot
	<-n.Done()
	d := &disk{dir: dir}
	if err := d.openBolt(); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(d.bolt.bolt.DeleteRange(5, 10), d.close()); err != nil {
		t.Fatal(err)
	}
	n = openNode(t, dir)
	if all, err := n.Sessions(t.Context()); len(all) != 20 || len(n.SetAside()) > 0 {
		t.Errorf("%d sessions (%v), set aside: %v", len(all), err, n.SetAside())
	}
}

// TestNodeThatMissedMoreThanTheLogHasCatchesUpAndStartsAgain has one node of three miss so
// much that it's sent a snapshot.
func TestNodeThatMissedMoreThanTheLogHasCatchesUpAndStartsAgain(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	dir := t.TempDir()
	const writes = 400
	inPreparedBubble(t, 3, func(r *rig) { r.nodes["n3"].memory, r.nodes["n3"].dir = nil, dir }, func(r *rig) {
		r.voters(3)
		s := r.open("n1", "a")
		r.net.isolate("n3", r.names, true)
		for i := range writes {
			if _, err := r.nodes["n1"].SetState(r.Context(), s.ID, s.Epoch, bigState(i)...); err != nil {
				r.Fatal(err)
			}
		}
		first, err := r.nodes["n1"].disk.watchdog.FirstIndex()
		if err != nil || first < writes/4 {
			r.Fatalf("the log begins at entry %d (%v)", first, err)
		}
		r.net.isolate("n3", r.names, false)
		for range 2 {
			at := r.nodes["n1"].Node.machine.Index()
			r.eventually(time.Minute, "n3 has caught up", func() bool { return r.nodes["n3"].Node.machine.Index() >= at })
			wantState(r.T, r.nodes["n3"].Node, s.ID, writes-1)
			if err := r.nodes["n3"].Close(); err != nil {
				r.Fatal(err)
			}
			r.start("n3")
		}
	})
}
