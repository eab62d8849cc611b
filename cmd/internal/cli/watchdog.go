package cli

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
)

// signsOfLife are what a service manager gets from a host while it lives: during its start,
// which may be longer than the manager would wait, and for the manager's watchdog.
type signsOfLife struct {
	manager notifier
	atMost  time.Duration          // how long a start is given more time
	waits   func() bool            // reports whether the node waits for its cluster, which doesn't count for atMost; may be nil
	host    chan backend.LocalHost // capacity 1: the host that has started
	ended   chan struct{}
	sending sync.WaitGroup
}

const (
	// extendEvery is how often a starting host asks for more time. It asks for extendBy each time.
	extendEvery = 10 * time.Second
	extendBy    = 30 * time.Second
)

// newLife returns signs of life that send nothing before begin is called, since a service manager
// hears only the main process.
func (m notifier) newLife(atMost time.Duration) *signsOfLife {
	return &signsOfLife{manager: m, atMost: atMost, host: make(chan backend.LocalHost, 1), ended: make(chan struct{})}
}

func (s *signsOfLife) begin() {
	if s.manager.send != nil {
		s.sending.Go(s.send)
	}
}

// started is told once the host serves. From then on the watchdog gets a sign only if the host
// answers.
func (s *signsOfLife) started(h backend.LocalHost) { s.host <- h }

// stop returns when nothing is sent any more.
func (s *signsOfLife) stop() {
	close(s.ended)
	s.sending.Wait()
}

func (s *signsOfLife) send() {
	until := time.Now().Add(s.atMost)
	every := extendEvery
	if w := s.manager.watchdog; w > 0 {
		every = min(every, w/2)
	}
	tick := time.NewTicker(every)
	defer tick.Stop()
	var asked time.Time // when more time was last asked for
	for {
		if s.waits != nil && s.waits() {
			until = time.Now().Add(s.atMost)
		}
		if now := time.Now(); now.Before(until) && now.Sub(asked) >= extendEvery {
			s.manager.tell(extension(extendBy))
			asked = now
		}
		if s.manager.watchdog > 0 {
			s.manager.tell("WATCHDOG=1")
		}
		select {
		case <-tick.C:
		case h := <-s.host:
			if s.manager.watchdog > 0 {
				s.guard(h, tick.C)
			}
			return
		case <-s.ended:
			return
		}
	}
}

// guard sends a sign whenever the host answers. A host that is stuck doesn't answer, and the
// watchdog ends it.
func (s *signsOfLife) guard(h backend.LocalHost, tick <-chan time.Time) {
	for {
		if _, err := h.Status(context.Background()); err == nil {
			s.manager.tell("WATCHDOG=1")
		}
		select {
		case <-tick:
		case <-s.ended:
			return
		}
	}
}
