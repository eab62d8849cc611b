package input

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Read runs f, which reads files or stdin, until ctx is done. A read that waits for a pipe's writer
// can't be ended: it's left behind then, and ends with the program.
func Read[T any](ctx context.Context, f func() (T, error)) (T, error) {
	var (
		result T
		err    error
		left   sync.WaitGroup // nobody waits for it
	)
	done := make(chan struct{})
	left.Go(func() {
		defer close(done)
		result, err = f()
	})
	select {
	case <-done:
		return result, err
	case <-ctx.Done():
		var none T
		return none, errdefs.New(errdefs.Cancelled, "the command was cancelled by a signal while it read its input")
	}
}
