package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// End closes a session of this node once its calls have finished, including calls that the previous host started.
func (l *Lifecycle) End(ctx context.Context, id driver.SessionID) error {
	if err := l.calls.AwaitJoined(ctx, id); err != nil {
		return err
	}
	return l.Close(ctx, id)
}

// EndWithCalls ends a session of this node at once, and cancels its calls. If ctx ends first, the termination continues in
// the background, and the session refuses calls until it has ended.
func (l *Lifecycle) EndWithCalls(ctx context.Context, id driver.SessionID) error {
	ended := make(chan error, 1)
	if !l.life.Background(func() { ended <- l.terminateToTheEnd(context.WithoutCancel(ctx), id) }) {
		return driver.Draining()
	}
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while the session's calls were stopped")
	}
}

func (l *Lifecycle) terminateToTheEnd(ctx context.Context, id driver.SessionID) error {
	const pause = 100 * time.Millisecond
	for {
		bounded, cancel := context.WithTimeout(ctx, l.cfg.CallTimeout)
		err := l.calls.AwaitJoined(bounded, id)
		if err == nil {
			err = l.Terminate(bounded, id)
		}
		cancel()
		if errdefs.ReasonOf(err) != errdefs.Deadline || !l.life.Sleep(ctx, pause) {
			return err
		}
	}
}
