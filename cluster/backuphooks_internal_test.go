package cluster

import (
	"bytes"
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestBackupTriesABusySessionOnceMoreAfterAllOthers(t *testing.T) {
	t.Parallel()
	inBubble(t, 1, func(r *rig) {
		n := r.nodes["n1"]
		tries := map[driver.SessionID]*atomic.Int32{"a long call": {}, "an endless call": {}, "failing": {}}
		for id := range tries {
			if _, err := n.OpenSession(r.Context(), driver.Session{ID: id, Pool: "ml", Home: "w1"}); err != nil {
				r.Fatal(err)
			}
		}
		save := func(_ context.Context, of checkpoint.Row) (checkpoint.Record, error) {
			switch try := tries[of.Session].Add(1); {
			case of.Session == "failing":
				return checkpoint.Record{}, errdefs.New(errdefs.Deadline, "it exceeds save_timeout")
			case of.Session == "a long call" && try == 2 && tries["failing"].Load() == 1:
				return sleeping(), nil
			}
			return checkpoint.Record{}, errdefs.New(errdefs.WorkerBusy, "it's busy")
		}
		var file bytes.Buffer
		report, err := n.BackupWith(r.Context(), &file, &scriptedStore{pin: func(checkpoint.Row) error { return nil }}, save)
		if err != nil || report.Included != 1 || report.Lacking != 2 || !strings.Contains(report.Reasons[0], `"an endless call": it's busy`) {
			r.Fatalf("%+v, %v", report, err)
		}
		b, err := readBackup(&file, 1<<20)
		if err != nil {
			r.Fatal(err)
		}
		for id, want := range map[driver.SessionID]int32{"a long call": 2, "an endless call": 2, "failing": 1} {
			_, isMarked := b.snapshot.Session(id).Values[driver.UnsavedKey]
			if got := tries[id].Load(); got != want || isMarked == (id == "a long call") {
				r.Errorf("%s has had %d tries, and is marked: %t", id, got, isMarked)
			}
		}
	})
}
