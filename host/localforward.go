package host

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// runForwardedLocally runs a call here that was on another node before, as a new [Call].
// The first Call's fields may be read concurrently, so they are never reused.
func (h *Host) runForwardedLocally(ctx context.Context, f driver.Forwarded) (driver.Running, driver.Place, error) {
	ctx, c := h.newCall(ctx, f.Request)
	c.id = f.ID
	c.isForwarded = true
	if _, err := c.opened(c.openHere(acceptedOpening(ctx))); err != nil {
		return nil, driver.Place{}, err
	}
	return localForward{c}, c.Place(), nil
}

// localForward is the run of a [Call] on this node, as a driver.Running for the first Call.
type localForward struct{ *Call }

// Cancel implements [driver.Running].
func (l localForward) Cancel(cause error) { l.leave(errdefs.Of(cause)) }

// Done implements [driver.Running].
func (l localForward) Done() <-chan struct{} { return l.attempt.Load().run.Done() }
