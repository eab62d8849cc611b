package client

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/doors/mux"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// answerAllowance is how much longer than its call a request lasts. The host ends the call
// at its deadline, and it alone knows whether the call has begun. Its answer comes within
// milliseconds, unless the host is gone.
const answerAllowance = 250 * time.Millisecond

// bound gives the context of a call's request. It ends at once when the caller cancels, and
// answerAllowance after the call's deadline.
func bound(ctx context.Context, o snakepit.CallOptions) (context.Context, context.CancelFunc) {
	at, ok := ctx.Deadline()
	if o.Timeout != 0 {
		if own := time.Now().Add(o.Timeout); !ok || own.Before(at) {
			at, ok = own, true
		}
	}
	if !ok {
		return ctx, func() {}
	}
	request, cancel := context.WithDeadline(mux.Detach(ctx), at.Add(answerAllowance))
	stop := context.AfterFunc(ctx, func() {
		if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			cancel()
		}
	})
	return request, func() {
		stop()
		cancel()
	}
}

// timeLeft is what a call may still take, by the context of its request. ok is false if the
// call has no deadline.
func timeLeft(request context.Context) (left time.Duration, ok bool) {
	at, ok := request.Deadline()
	return time.Until(at) - answerAllowance, ok
}

// checkTime fails when the caller's context or the call's time was over before the call was
// sent. The request may notice the end of that context a moment later.
func checkTime(ctx, request context.Context) error {
	if ctx.Err() != nil {
		return errdefs.Ended(ctx, "before the call was sent")
	}
	if left, ok := timeLeft(request); ok && left <= 0 {
		return errdefs.WithCause(ctx, errdefs.New(errdefs.Deadline, "the caller's deadline passed before the call was sent"))
	}
	return nil
}

// withTimeout adds the time that the call has left.
func withTimeout(request context.Context, inv *snakepitv1.Invocation) *snakepitv1.Invocation {
	if left, ok := timeLeft(request); ok {
		inv.TimeoutUs = uint64(max(left.Microseconds(), 1))
	}
	return inv
}
