package input_test

import (
	"context"
	"io"
	"testing"

	"github.com/snakepit-go/snakepit/cmd/internal/input"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestASignalEndsACommandThatWaitsForItsInput(t *testing.T) {
	t.Parallel()
	silent, writer := io.Pipe()
	defer func() { _ = writer.Close() }()
	ctx, cancel := context.WithCancel(t.Context())
	started := make(chan struct{})
	ended := make(chan error)
	go func() {
		_, err := input.Read(ctx, func() ([]byte, error) {
			close(started)
			return io.ReadAll(silent)
		})
		ended <- err
	}()
	<-started
	cancel()
	if err := <-ended; errdefs.ReasonOf(err) != errdefs.Cancelled {
		t.Errorf("got %v, want cancelled", err)
	}
}
