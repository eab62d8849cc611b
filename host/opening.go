package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

// opening has the terms on which a call is started. It's passed down from Open, and isn't kept.
//
//nolint:containedctx // two contexts as parameters can't be told apart where a function is called
type opening struct {
	wait      context.Context // bounds the time until a worker has the call
	whole     context.Context // bounds the whole call
	admission lifetime.Admission
}

// firstOpening is the opening of a call's first attempt. A nested call may begin while the host
// drains, because its parent can't end without it.
func firstOpening(ctx context.Context) opening {
	o := opening{wait: ctx, whole: ctx, admission: lifetime.WhileServing}
	if pool.LineageOf(ctx) != nil {
		o.admission = lifetime.WhileDraining
	}
	return o
}

// acceptedOpening is the opening of a run whose call was accepted before, and so may begin while the host drains.
func acceptedOpening(ctx context.Context) opening {
	return opening{wait: ctx, whole: ctx, admission: lifetime.WhileDraining}
}

// furtherOpening is the opening of a further attempt. Its wait ends with the call's context whole, and
// with ctx, the context of the Recv that has found the last attempt's error.
func furtherOpening(ctx, whole context.Context) (opening, context.CancelFunc) {
	both, cancel := context.WithCancelCause(whole)
	stop := context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })
	release := func() {
		stop()
		cancel(nil)
	}
	return opening{wait: both, whole: whole, admission: lifetime.WhileDraining}, release
}
