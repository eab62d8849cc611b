package assembly

import (
	"context"
	"sync"
	"time"
)

const (
	// lingerPoll is how often a process that has handed over looks whether the host still runs.
	lingerPoll = 100 * time.Millisecond
	// tendEvery is well below the time after which a host cancels a call for which nobody asks.
	tendEvery = 2 * time.Second
	// maxLinger is how long such a process keeps connections on which it carries no call.
	maxLinger = 24 * time.Hour
)

// linger blocks while the process has HTTP connections after an upgrade. ctx ends with the last of them.
func (u *httpUpgrade) linger(ctx context.Context) {
	port := u.port
	var tending sync.WaitGroup
	tending.Go(func() { u.tendCalls(ctx) })
	defer tending.Wait()
	defer u.end()
	lastCall := time.Now()
	awaitFact(ctx, func() bool {
		if port.Carrier.Running() > 0 {
			lastCall = time.Now()
		}
		return port.IsOrphaned(ctx) || time.Since(lastCall) > maxLinger
	})
}

// tendCalls makes one more round after ctx has ended, for the callers that were the last to leave.
func (u *httpUpgrade) tendCalls(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-time.After(tendEvery):
		case <-ctx.Done():
		}
		round, cancel := context.WithTimeout(context.WithoutCancel(ctx), tendEvery)
		u.port.Carrier.Tend(round)
		cancel()
	}
}

// awaitFact blocks until something holds, or ctx ends.
func awaitFact(ctx context.Context, holds func() bool) {
	for !holds() {
		select {
		case <-time.After(lingerPoll):
		case <-ctx.Done():
			return
		}
	}
}
