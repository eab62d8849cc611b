package plugin

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/plugin/lane"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// running is one call on a worker's lane.
type running struct {
	w         *worker
	call      *lane.Call
	cancelled atomic.Bool // Cancel was called
}

var (
	_ driver.Running   = (*running)(nil)
	_ checkpoint.Asker = (*running)(nil)
)

// Recv implements driver.Running.
func (r *running) Recv(ctx context.Context) (driver.Message, error) {
	m, err := r.call.Recv(ctx)
	if err != nil {
		return driver.Message{}, r.diagnose(ctx, r.explain(ctx, err))
	}
	return lane.MessageOf(m), nil
}

// explain makes the caller's error, as worker.explain does. It also tells a stop from a cancel: a
// worker that is being stopped cancels its tools, although the caller didn't ask for that.
func (r *running) explain(ctx context.Context, err error) error {
	if errors.Is(err, lane.ErrRevoked) {
		return driver.ErrRevoked
	}
	cancelledByWorker := errdefs.ReasonOf(err) == errdefs.Cancelled && ctx.Err() == nil && !r.cancelled.Load()
	if cancelledByWorker && isClosed(r.w.stopping) {
		e := errdefs.New(errdefs.Draining, "the worker was stopped during the call")
		e.MayHaveRun = true
		return e.At(errdefs.Where{Worker: string(r.w.id)})
	}
	return r.w.explain(ctx, err)
}

// Send implements driver.Running.
func (r *running) Send(ctx context.Context, payload []byte) error {
	if err := r.call.Send(ctx, payload); err != nil {
		return r.w.explain(ctx, err)
	}
	return nil
}

// CloseSend implements driver.Running.
func (r *running) CloseSend() error { return r.call.CloseSend() }

// Cancel implements driver.Running.
func (r *running) Cancel(cause error) {
	r.cancelled.Store(true)
	r.call.Cancel(cause)
}

// End implements driver.Run.
func (r *running) End() error {
	err := r.call.End()
	if errors.Is(err, lane.ErrRevoked) {
		return driver.ErrRevoked
	}
	return err
}

// MayHaveAskedForMemory implements checkpoint.Asker.
func (r *running) MayHaveAskedForMemory() bool { return r.call.MayHaveAskedForMemory() }

// Checkpoint implements checkpoint.Asker.
func (r *running) Checkpoint() []byte { return r.call.Checkpoint() }

// Done implements driver.Running.
func (r *running) Done() <-chan struct{} { return r.call.Done() }

// serve answers the calls that the worker makes to the host.
func (w *worker) serve(tools driver.ToolServer) func(context.Context, *lane.Inbound) {
	return func(ctx context.Context, in *lane.Inbound) {
		if r := in.Request(); r.Tool == driver.Report {
			err := w.observer.WorkerReported(w.pool, w.id, r.Payload)
			in.End(nil, err)
			return
		}
		w.noteTool(in.Request().Tool)
		result, err := tools.ServeTool(ctx, w.id, lane.InvocationOf(in.Request()))
		in.End(result, err)
	}
}
