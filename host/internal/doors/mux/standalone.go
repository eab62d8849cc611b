package mux

import (
	"context"
	"time"

	"google.golang.org/grpc/metadata"
)

const (
	// standaloneHeader is the gRPC header by which a client asks for a socket that outlives the gRPC stream. The host
	// repeats it. Such a mux has frames in the place of gRPC's pings and GOAWAY.
	standaloneHeader = "snakepit-mux-standalone"
	// aliveInterval is the longest silence of a host that runs streams of a standalone mux. A mux that has had none for
	// that long is asked to leave.
	aliveInterval = 10 * time.Second
)

func isStandalone(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, standaloneHeader)) > 0
}

// watchStandalone returns when a standalone mux has ended.
func (s *server) watchStandalone(cfg *Server) {
	stopping := cfg.Stopping
	ticker := time.NewTicker(aliveInterval)
	defer ticker.Stop()
	var leaving <-chan time.Time // ticks once the client is asked to leave
	leave := func() {
		s.announce(kindLeave)
		// A call that the client has sent meanwhile still runs.
		stopping, leaving = nil, time.Tick(linger)
	}
	for last := uint64(0); ; {
		select {
		case <-s.done:
			return
		case <-cfg.Stopped:
			s.fail(errStops)
		case <-stopping:
			leave()
		case <-leaving:
			s.endIfIdle()
		case <-ticker.C:
			if !s.showAlive(&last) {
				leave()
			}
		}
	}
}

// showAlive tells a client with open streams that the host is there. It reports whether the mux was used since its newest
// stream was last, which it updates.
func (s *server) showAlive(last *uint64) (wasUsed bool) {
	s.mu.Lock()
	isBusy, newest := len(s.streams) > 0, s.last
	s.mu.Unlock()
	if isBusy {
		s.announce(kindAlive)
	}
	wasUsed, *last = isBusy || newest != *last, newest
	return wasUsed
}

func (s *server) announce(k kind) {
	s.mu.Lock()
	s.out = appendFrame(s.out, k, 0, 0)
	s.mu.Unlock()
	s.flush()
}
