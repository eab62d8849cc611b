package memorystore

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// hedgeAfter is how long a request may make no progress before the next node is asked too.
	hedgeAfter = 500 * time.Millisecond
	// giveUpAfter is how long a request may make no progress at all.
	giveUpAfter = 15 * time.Second
	// watchEvery is how often the progress of requests is looked at.
	watchEvery = 100 * time.Millisecond
)

// call is one request to a node.
type call struct {
	snakepitv1.MemoryClient

	node     Member
	progress func() // tells that the node has taken or given something
}

// attempt is a call under way.
type attempt struct {
	node    Member
	cancel  context.CancelCauseFunc
	movedAt atomic.Pointer[time.Time]
	isLate  bool // the next node was asked because of it
}

type answer[T any] struct {
	from  *attempt
	value T
	err   error
}

// hedge asks nodes in order until one succeeds. It asks the next node when a request fails or stalls.
// A stalled request goes on, since its node may be slow and yet the only one.
type hedge[T any] struct {
	peers   *peers
	ask     func(context.Context, call) (T, error)
	waiting []Member
	running map[*attempt]struct{}
	answers chan answer[T]
	asking  sync.WaitGroup
}

// firstAnswer returns the first success with its node's id, or an empty id and why each node has failed.
func firstAnswer[T any](ctx context.Context, p *peers, nodes []Member, ask func(context.Context, call) (T, error)) (value T, node string, failed failures) {
	h := &hedge[T]{peers: p, ask: ask, waiting: nodes, running: map[*attempt]struct{}{}, answers: make(chan answer[T], len(nodes))}
	ctx, cancel := context.WithCancel(ctx)
	defer h.asking.Wait()
	defer cancel()
	watch := time.NewTicker(watchEvery)
	defer watch.Stop()
	h.askNext(ctx)
	for len(h.running) > 0 {
		select {
		case <-watch.C:
			h.checkProgress(ctx)
		case a := <-h.answers:
			if a.err == nil {
				p.noteOutcome(a.from.node, nil)
				return a.value, a.from.node.ID, nil
			}
			failed = append(failed, h.fail(ctx, a))
		}
	}
	return value, "", failed
}

func (h *hedge[T]) askNext(ctx context.Context) {
	if len(h.waiting) == 0 || ctx.Err() != nil {
		return
	}
	a := &attempt{node: h.waiting[0]}
	h.waiting = h.waiting[1:]
	h.running[a] = struct{}{}
	a.progress()
	ctx, a.cancel = context.WithCancelCause(ctx)
	h.asking.Go(func() {
		defer a.cancel(nil)
		value, err := h.try(ctx, a)
		h.answers <- answer[T]{a, value, nodeError(ctx, err)}
	})
}

func (h *hedge[T]) try(ctx context.Context, a *attempt) (value T, err error) {
	conn, err := h.peers.Dial(ctx, a.node.ID)
	if err != nil {
		return value, err
	}
	return h.ask(ctx, call{snakepitv1.NewMemoryClient(conn), a.node, a.progress})
}

func (h *hedge[T]) checkProgress(ctx context.Context) {
	for a := range h.running {
		stalled := time.Since(*a.movedAt.Load())
		switch {
		case stalled < watchEvery:
		case h.peers.isDown(a.node.ID):
			a.cancel(errDown())
		case stalled >= giveUpAfter:
			a.cancel(errdefs.New(errdefs.HostUnreachable, "nothing has happened for %s", giveUpAfter))
		case stalled >= h.peers.patience && !a.isLate:
			a.isLate = true
			h.peers.noteFailure(a.node.ID)
			h.askNext(ctx)
		}
	}
}

func (h *hedge[T]) fail(ctx context.Context, a answer[T]) failure {
	delete(h.running, a.from)
	f := failure{a.from.node, a.err}
	if f.mayPass() && ctx.Err() == nil {
		h.peers.noteFailure(f.node.ID)
		h.peers.noteOutcome(f.node, a.err)
	}
	h.askNext(ctx)
	return f
}

func (a *attempt) progress() {
	now := time.Now()
	a.movedAt.Store(&now)
}

// nodeError gives the error of a request to a node its reason.
func nodeError(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return errdefs.Ended(ctx, "while it waited for that node")
	}
	return errdefs.FromStatus(err)
}
