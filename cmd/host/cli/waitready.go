package cli

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/cmd/host/backend"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// lookEvery is the time between two looks at a host that is starting.
const lookEvery = 100 * time.Millisecond

// waitReady waits until a host runs and is ready, for at most limit. A host of another data directory
// doesn't count, even if no other host runs yet.
func (p *program) waitReady(ctx context.Context, limit time.Duration) error {
	p.anyHost = false
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	looks := time.NewTicker(lookEvery)
	defer looks.Stop()
	why := "no look at it was finished"
	for {
		err := p.withHost(limited, wantReady)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if e := errdefs.Of(err); e.Reason == errdefs.HostUnreachable {
			why = e.Message
		} else if limited.Err() == nil {
			return err
		}
		select {
		case <-looks.C:
		case <-limited.Done():
			return noHost("no host is ready after %s: %s", limit, why)
		}
	}
}

// wantReady fails with host_unreachable for a host that isn't ready yet, or lacks workers.
func wantReady(ctx context.Context, h backend.Host) error {
	st, err := h.Status(ctx)
	if err != nil {
		return err
	}
	text := stateText(st)
	lacksWorkers := text != st.State // stateText then adds their count
	if st.State == string(host.StateStarting) || lacksWorkers {
		return errdefs.New(errdefs.HostUnreachable, "the host is %s", text)
	}
	return nil
}
