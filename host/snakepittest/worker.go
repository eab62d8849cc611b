package snakepittest

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/plugin/lane"
	"github.com/snakepit-go/snakepit/plugin/worker"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// inMemory is a worker as the engine sees it. It's an adapter in this process.
type inMemory struct {
	driver.NoProcess

	id          driver.WorkerID
	process     *worker.InProcess
	stopTimeout time.Duration
	end         context.CancelFunc // ends the lane, and the contexts of all tools with it
	killed      chan struct{}      // closed by the first Kill
	done        chan struct{}

	mu  sync.Mutex // guards err, and the closing of killed
	err error      // the cause of the first Kill
}

var _ driver.Worker = (*inMemory)(nil)

// Description implements driver.Worker.
func (w *inMemory) Description() driver.Description {
	d := w.process.Description
	return driver.Description{
		Adapter: d.GetAdapter(), Tools: toolsOf(d.GetTools()), SDK: d.GetSdkVersion(), Runtime: d.GetRuntime() + " " + d.GetRuntimeVersion(),
		Slots: int(d.GetSlots()), BatchSlots: int(d.GetBatchSlots()), BatchTools: d.GetBatchTools(),
		Capabilities: d.GetCapabilities(), Process: driver.Process{PID: int(d.GetPid())},
	}
}

func toolsOf(described []*snakepitv1.Tool) (tools []driver.Tool) {
	for _, t := range described {
		types := tooltypes.OfFake(tooltypes.Source{InputSchema: t.GetInputSchema(), OutputSchema: t.GetOutputSchema(), TakesChunks: t.GetInputStream() != ""})
		tools = append(tools, driver.Tool{
			Name: t.GetName(), Description: t.GetDescription(), InputSchema: t.GetInputSchema(), OutputSchema: t.GetOutputSchema(), Types: types,
			Stream: t.GetStream(), InputStream: t.GetInputStream(), Idempotent: t.GetIdempotent(), Cancel: t.GetCancel(),
		})
	}
	return tools
}

// Start implements driver.Worker.
func (w *inMemory) Start(ctx context.Context, inv driver.Invocation) (driver.Run, error) {
	call, err := w.process.Lane.Open(ctx, lane.RequestOf(inv, time.Now()))
	if err != nil {
		return nil, err
	}
	return running{call}, nil
}

// Done implements driver.Worker.
func (w *inMemory) Done() <-chan struct{} { return w.done }

// Err implements driver.Worker.
func (w *inMemory) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Stop implements driver.Worker.
func (w *inMemory) Stop(ctx context.Context) error {
	w.end()
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while worker "+string(w.id)+" was being stopped")
	}
}

// Kill implements driver.Worker. A function can't be killed: it goes on in the background,
// and [Host.Close] waits for it.
func (w *inMemory) Kill(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = cause
		close(w.killed)
	}
	w.end()
}

// Leave implements driver.Worker. No other host can reach the worker, so it ends.
func (w *inMemory) Leave() {
	w.end()
	<-w.done
}

// run runs the worker until its lane ends and its tools have returned. done is closed sooner
// if they don't return in time: the engine goes on without them.
func (w *inMemory) run(ctx context.Context) {
	var serving sync.WaitGroup
	defer serving.Wait()
	defer close(w.done)
	returned := make(chan struct{})
	serving.Go(func() {
		defer close(returned)
		_ = w.process.Run(ctx) // its calls say why it ended
	})
	select {
	case <-returned:
		return
	case <-ctx.Done():
	}
	select {
	case <-returned:
	case <-w.killed:
	case <-time.After(w.stopTimeout):
	}
}

// running is one call on a worker.
type running struct{ *lane.Call }

var _ driver.Run = running{}

// Recv implements driver.Running.
func (r running) Recv(ctx context.Context) (driver.Message, error) {
	m, err := r.Call.Recv(ctx)
	return lane.MessageOf(m), err
}
