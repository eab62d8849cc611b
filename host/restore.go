package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/procrecords"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// reattachWorkers gives the workers of an earlier host seats in their pools, and returns the ids of the seated workers.
func (h *Host) reattachWorkers(ctx context.Context) []driver.WorkerID {
	if h.cfg.Launcher == nil {
		return nil
	}
	survivors := h.cfg.Launcher.Survivors()
	h.callIDs.ExpectSurvivors(len(survivors), h.cfg.Launcher.LastLoss())
	return h.sessions.SeatSurvivors(ctx, survivors)
}

// restoreSessions takes over this node's sessions from the registry.
func (h *Host) restoreSessions(ctx context.Context) error {
	if err := h.sessions.OwnRecorded(ctx, ""); err != nil {
		return err
	}
	h.callIDs.OwnersChanged()
	return nil
}

// restoreLater calls restoreSessions until the registry can tell the sessions, or ctx ends.
// Until then no call of a session runs here.
func (h *Host) restoreLater(ctx context.Context) {
	for sleep.For(ctx, procrecords.ReadRetry) {
		err := h.restoreSessions(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if errdefs.ReasonOf(err) != errdefs.NoQuorum {
			h.log.Error("the sessions of the last host can't be read", "error", err)
			return
		}
	}
}
