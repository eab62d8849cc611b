package pool

import (
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	keptEvents     = 64 // of each pool, for Status
	maxEventDetail = 512
)

// events emits the events of a pool, and keeps the latest.
type events struct {
	pool string
	tell func(poolstatus.Event) // may be nil

	mu   sync.Mutex         // guards all below
	kept []poolstatus.Event // a ring once it's full
	next int
}

// emit emits an event. It doesn't block. The pool's mutex mustn't be held.
func (e *events) emit(kind poolstatus.EventKind, worker driver.WorkerID, reason errdefs.Reason, detail string) {
	ev := poolstatus.Event{Kind: kind, At: time.Now(), Pool: e.pool, Worker: worker, Reason: reason, Detail: names.Line(detail, maxEventDetail)}
	e.keep(ev)
	if e.tell != nil {
		e.tell(ev)
	}
}

// NoteRetry emits that a call is given to another worker after the named worker.
func (p *Pool) NoteRetry(worker driver.WorkerID, reason errdefs.Reason, detail string) {
	p.event.emit(poolstatus.EventCallRetried, worker, reason, detail)
}

// tellBreaker emits a new state of the breaker.
func (p *Pool) tellBreaker(s poolstatus.BreakerState, why string) {
	kind := poolstatus.EventBreakerClosed
	switch s {
	case poolstatus.BreakerOpen:
		kind = poolstatus.EventBreakerOpened
	case poolstatus.BreakerHalfOpen:
		kind = poolstatus.EventBreakerHalf
	case poolstatus.BreakerClosed:
	}
	p.event.emit(kind, "", "", why)
}

func (e *events) keep(ev poolstatus.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.kept) < keptEvents {
		e.kept = append(e.kept, ev)
		return
	}
	e.kept[e.next] = ev
	e.next = (e.next + 1) % keptEvents
}

// latest gives the kept events, the oldest first.
func (e *events) latest() []poolstatus.Event {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Concat(e.kept[e.next:], e.kept[:e.next])
}
