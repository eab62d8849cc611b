package host_test

import (
	"sync/atomic"
	"testing"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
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
