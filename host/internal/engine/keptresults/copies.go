package keptresults

import (
	"context"
	"io"
	"time"

	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// copyEvery is how often new results are sent to another node.
	copyEvery = 100 * time.Millisecond
	// copyWait bounds one such sending.
	copyWait = 10 * time.Second
	// copyBytes is about how much is sent at a time.
	copyBytes = 2 << 20
	// maxBacklog is how many new results wait for a node that doesn't answer. Further ones aren't copied.
	maxBacklog = 1 << 17
)

// backlog lists the results that one other node hasn't got yet. The store's mutex guards it.
type backlog struct {
	keys []replicated.ClaimKey
	most int
}

// CopyTo gives one start of another node copies of all results, and then of each new one, until ctx ends.
// So a result outlives the crash of its node, and no call waits for that.
func (s *Store) CopyTo(ctx context.Context, dial func(context.Context) (snakepitv1.ResultsClient, error)) {
	b := s.addBacklog()
	defer s.removeBacklog(b)
	every := time.NewTicker(copyEvery)
	defer every.Stop()
	for sent := 0; ; {
		select {
		case <-every.C:
		case <-ctx.Done():
			return
		}
		keys := s.advance(b, sent)
		sent = 0
		if len(keys) > 0 && s.sendCopies(ctx, dial, keys) == nil { // status shows a node that doesn't answer
			sent = len(keys)
		}
	}
}

func (s *Store) addBacklog() *backlog {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := &backlog{keys: s.keys(), most: len(s.rows) + maxBacklog}
	s.backlogs[b] = true
	return b
}

func (s *Store) removeBacklog(b *backlog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.backlogs, b)
}

// advance drops the keys that were sent, and returns the next ones.
func (s *Store) advance(b *backlog, sent int) []replicated.ClaimKey {
	s.mu.Lock()
	defer s.mu.Unlock()
	b.keys = b.keys[sent:]
	if len(b.keys) == 0 {
		b.keys = nil
	}
	const keyCost = 64
	n := 0
	for size := 0; n < len(b.keys) && size < copyBytes; n++ {
		size += keyCost + len(s.rows[b.keys[n]].data)
	}
	return b.keys[:n]
}

func (s *Store) sendCopies(ctx context.Context, dial func(context.Context) (snakepitv1.ResultsClient, error), keys []replicated.ClaimKey) error {
	ctx, cancel := context.WithTimeout(ctx, copyWait)
	defer cancel()
	to, err := dial(ctx)
	if err != nil {
		return err
	}
	const asCopies = true
	return send(ctx, to, func(w io.Writer) error { return s.write(w, keys, asCopies, 0) })
}
