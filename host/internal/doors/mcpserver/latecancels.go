package mcpserver

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/sleep"
)

// After an upgrade, the old process still holds the requests that were running, while their cancels come to
// the new process. The new process has the relay's name too, and keeps those cancels until the old one asks.

const (
	// cancelPoll is how often such a request asks whether it's cancelled.
	cancelPoll = 200 * time.Millisecond
	// watchTimeout is for how long cancels are kept after an earlier process has last asked.
	watchTimeout = time.Minute
	// maxLateCancels is how many requests a token has at once by default.
	maxLateCancels = 256
)

// lateCancels are a session's cancels for the requests of earlier processes.
type lateCancels struct {
	Keys    []string  `json:"keys,omitempty"` // the digests of the requests' keys
	Watched time.Time `json:"watched,omitzero"`
}

// note keeps a cancel that has found no request, if an earlier process may have that request.
func (l *lateCancels) note(key string) {
	if time.Since(l.Watched) < watchTimeout {
		l.Keys = append(l.Keys[max(len(l.Keys)+1-maxLateCancels, 0):], digest(key))
	}
}

// watch returns the cancels for an earlier process.
func (s *session) watch() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.late.Watched = time.Now()
	return slices.Clone(s.late.Keys)
}

// lateForSuccessor returns what the next process needs to go on keeping cancels.
func (s *session) lateForSuccessor() lateCancels {
	s.mu.Lock()
	defer s.mu.Unlock()
	late := lateCancels{Keys: slices.Clone(s.late.Keys), Watched: s.late.Watched}
	if len(s.requests) > 0 {
		late.Watched = time.Now()
	}
	return late
}

func (s *session) forgetUnwatchedCancels() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.late.Watched) >= watchTimeout {
		s.late = lateCancels{}
	}
}

// watchForCancel calls cancel if the next process gets a cancel for the request with the key. ctx is that
// request's, whose calls go to the next process.
func (n *node) watchForCancel(ctx context.Context, s *session, key string, cancel func()) (stop func()) {
	ctx, end := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		select {
		case <-n.handedOver:
		case <-ctx.Done():
		}
		for sleep.For(ctx, cancelPoll) {
			asking, done := context.WithTimeout(ctx, peerTimeout)
			if slices.Contains(n.send(asking, n.relay, message{Session: s.id, Watches: true}).Cancels, digest(key)) {
				cancel()
			}
			done()
		}
	})
	return func() {
		end()
		watching.Wait()
	}
}
