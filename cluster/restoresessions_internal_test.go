package cluster

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// backupOf opens sessions "0", "1", … on n1, each with the largest value, and backs them up.
func (r *rig) backupOf(sessions int) (backup []byte, last driver.Session) {
	r.Helper()
	for i := range sessions {
		last = r.open("n1", fmt.Sprint(i))
		if _, err := r.nodes["n1"].SetState(r.Context(), last.ID, last.Epoch, driver.StateChange{Key: "k", Value: make([]byte, 4<<10)}); err != nil {
			r.Fatal(err)
		}
	}
	var b bytes.Buffer
	if err := r.nodes["n1"].Backup(r.Context(), &b); err != nil {
		r.Fatal(err)
	}
	return b.Bytes(), last
}

func TestSessionsOfAnotherClusterGetOwnersAndGreaterEpochs(t *testing.T) {
	t.Parallel()
	const sessions = 100
	var backup []byte
	var last driver.Session
	inBubble(t, 1, func(r *rig) { backup, last = r.backupOf(sessions) })
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		n := r.nodes[r.others(r.leader())[0]]
		r.open(n.name, "0")
		counts, err := n.RestoreSessions(r.Context(), bytes.NewReader(backup), driver.SessionRestore{})
		if want := (driver.RestoreCounts{Total: sessions, Restored: sessions - 1, Kept: 1}); err != nil || counts != want {
			r.Fatalf("%+v, %v", counts, err)
		}
		r.eventually(5*time.Second, "all have owners", func() bool {
			return r.nodes["n1"].ownedBy()+r.nodes["n2"].ownedBy()+r.nodes["n3"].ownedBy() == sessions
		})
		now, _ := n.Session(r.Context(), last.ID)
		if state, _ := n.State(r.Context(), last.ID); len(state["k"].Bytes) != 4<<10 || now.Epoch <= last.Epoch {
			r.Errorf("%d bytes under epoch %d, which was %d", len(state["k"].Bytes), now.Epoch, last.Epoch)
		}
		if state, err := n.State(r.Context(), "0"); err != nil || len(state) != 0 {
			r.Errorf("the open session has %d keys: %v", len(state), err)
		}
	})
}

func TestRefusedRestoreChangesNoSession(t *testing.T) {
	t.Parallel()
	inBubble(t, 1, func(r *rig) {
		backup, last := r.backupOf(2)
		n := r.nodes["n1"]
		for _, c := range []struct {
			backup []byte
			only   []driver.SessionID
			want   errdefs.Reason
		}{
			{nil, nil, errdefs.InvalidArguments},
			{backup[:len(backup)-1], nil, errdefs.InvalidArguments},
			{bytes.Replace(backup, []byte(`"size":`), []byte(`"size":99999999`), 1), nil, errdefs.PayloadTooLarge},
			{backup, []driver.SessionID{last.ID, "unknown"}, errdefs.SessionNotFound},
		} {
			_, err := n.RestoreSessions(r.Context(), bytes.NewReader(c.backup), driver.SessionRestore{Only: c.only, Replace: true})
			wantReason(r, err, c.want)
		}
		if now, _ := n.Session(r.Context(), last.ID); now.Epoch != last.Epoch {
			r.Errorf("the session is at epoch %d, and was at %d", now.Epoch, last.Epoch)
		}
	})
}
