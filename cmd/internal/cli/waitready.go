package cli

import (
	"cmp"
	"context"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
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
	why := noHost("the wait ended before the first check of the host had an answer")
	answered := false
	for {
		err := p.withHost(limited, func(ctx context.Context, h backend.Host) error {
			st, err := h.Status(ctx)
			if err != nil {
				return err
			}
			answered = true
			return wantReady(st)
		})
		if err == nil || ctx.Err() != nil {
			return err
		}
		if e := errdefs.Of(err); e.Reason == errdefs.HostUnreachable {
			why = e
		} else if limited.Err() == nil {
			return err
		}
		select {
		case <-looks.C:
		case <-limited.Done():
			return notReadyAfter(limit, why, answered)
		}
	}
}

// notReadyAfter keeps the hint of the last look, unless the host has answered: then it needn't be started.
func notReadyAfter(limit time.Duration, last *errdefs.Error, answered bool) error {
	e := noHost("no host is ready after %s: %s", limit, last.Message)
	e.Hint = cmp.Or(last.Hint, e.Hint)
	if answered {
		e.Hint = "`snakepit status` and the host's log say what it waits for"
	}
	return e
}

// wantReady fails with host_unreachable for a host that isn't ready yet, or lacks workers.
func wantReady(st backend.Status) error {
	text := stateText(st)
	lacksWorkers := text != st.State // stateText then adds their count
	if st.State == string(host.StateStarting) || lacksWorkers {
		return errdefs.New(errdefs.HostUnreachable, "the host is %s", text)
	}
	return nil
}
