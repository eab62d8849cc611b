package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/procrecords"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// reattachWorkers gives the workers of an earlier host seats in their pools, and returns the ids of the seated workers.
func (o *Handover) reattachWorkers(ctx context.Context) []driver.WorkerID {
	if o.host.cfg.Launcher == nil {
		return nil
	}
	survivors := o.host.cfg.Launcher.Survivors()
	o.host.callIDs.ExpectSurvivors(len(survivors), o.host.cfg.Launcher.LastLoss())
	return o.host.sessions.SeatSurvivors(ctx, survivors)
}

// restoreSessions takes over this node's sessions from the registry.
func (o *Handover) restoreSessions(ctx context.Context) error {
	if err := o.host.sessions.OwnRecorded(ctx, ""); err != nil {
		return err
	}
	o.host.callIDs.OwnersChanged()
	return nil
}

// restoreLater calls restoreSessions until the registry can tell the sessions, or ctx ends.
// Until then no call of a session runs here.
func (o *Handover) restoreLater(ctx context.Context) {
	for sleep.For(ctx, procrecords.ReadRetry) {
		err := o.restoreSessions(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if errdefs.ReasonOf(err) != errdefs.NoQuorum {
			o.host.log.Error("the sessions of the last host can't be read", "error", err)
			return
		}
	}
}
