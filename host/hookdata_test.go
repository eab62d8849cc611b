package host_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// openUnsaved adds a session as a backup or an earlier host leaves it after a failed save hook.
func (r *rig) openUnsaved(in *registry.Local, id driver.SessionID) {
	r.Helper()
	record, err := in.OpenSession(r.Context(), driver.Session{ID: id, Pool: "ml", Home: "gone"})
	if err == nil {
		_, err = in.SetState(r.Context(), id, record.Epoch, driver.UnsavedMark())
	}
	if err != nil {
		r.Fatal(err)
	}
}

func TestKnobsThatWaiveSavesAcceptAnEarlierLoss(t *testing.T) {
	t.Parallel()
	for knob, waive := range map[string]func(*host.Config){
		"move_without_save": func(c *host.Config) { c.MoveWithoutSave = true },
		"max_saved":         func(c *host.Config) { c.MaxSaved = -1 },
	} {
		t.Run(knob, func(t *testing.T) {
			sessions := registry.NewLocal(0)
			inBubble(t, keptIn(sessions, failingSave(new(atomic.Bool)), waive), func(r *rig) {
				r.openUnsaved(sessions, "s")
				r.carries("s", "a", "a")
				if hadLoss, err := r.AcceptSessionLoss(r.Context(), "s"); hadLoss || err != nil {
					r.Errorf("the mark has stayed: %t, %v", hadLoss, err)
				}
			})
		})
	}
}

func TestSaveForABackupNamesTheLongCallThatIsInItsWay(t *testing.T) {
	inBubble(t, alone(func(c *host.Config, l *drivertest.Launcher) {
		new(remembering).adapter(c, l)
		l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "wait"}, Run: takes(time.Hour)})
	}), func(r *rig) {
		r.must(driver.Request{Tool: "say", Session: "busy"})
		r.must(driver.Request{Tool: "say", Session: "neighbour"})
		ctx, cancel := context.WithTimeout(r.Context(), time.Hour)
		call := r.start(ctx, driver.Request{Tool: "wait", Session: "busy"})
		synctest.Wait()
		for id, want := range map[driver.SessionID]string{"busy": "a long call of the session", "neighbour": "a long call in the session's worker"} {
			_, err := r.SaveForBackup(r.Context(), checkpoint.Row{Session: id, Pool: "ml"})
			if e := r.wantReason(err, errdefs.WorkerBusy); !strings.Contains(e.Message, want) {
				r.Errorf("the save of %s says %q", id, e.Message)
			}
		}
		cancel()
		r.wantReason(<-call, errdefs.Cancelled)
	})
}
