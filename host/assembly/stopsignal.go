package assembly

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/internal/envbuilder"
)

// stopSignal tells the parts that the host has begun to stop, and ends the builds that it waits for.
type stopSignal struct {
	begun  chan struct{} // closed by the first Shutdown
	once   sync.Once
	builds runningBuilds
}

// begin lets run end the host. It doesn't block.
func (s *stopSignal) begin() { s.once.Do(func() { close(s.begun) }) }

// hasBegun reports whether the host has begun to stop.
func (s *stopSignal) hasBegun() bool {
	select {
	case <-s.begun:
		return true
	default:
		return false
	}
}

// untilShutdown returns a context that also ends when the host begins to stop. The host's builds
// observe the builds of that context.
func (s *stopSignal) untilShutdown(ctx context.Context) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancel(envbuilder.WithObserver(ctx, s.builds.begin))
	var waiting sync.WaitGroup
	waiting.Go(func() {
		select {
		case <-s.begun:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		cancel()
		waiting.Wait()
	}
}
