package sessions

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

// maxPlainEnds is how many sessions may be ended at once if their end needs no worker. That many registry writes fill one
// entry of the Raft log.
const maxPlainEnds = 256

// Sweep ends unused sessions as soon as their time to live has passed, until ctx ends.
func (t *Table) Sweep(ctx context.Context) {
	w := &sweep{table: t, lines: map[bottleneck]*line{}, warning: rate.Sometimes{Interval: recheckMost}}
	defer w.enders.Wait()
	defer t.stopTimers()
	purge := time.NewTicker(SavedKept)
	defer purge.Stop()
	for {
		select {
		case <-t.overdue.entries.arrived:
			for _, s := range t.overdue.entries.take() {
				w.add(ctx, s)
			}
		case <-t.overdue.poolless.arrived:
			for _, id := range t.overdue.poolless.take() {
				t.expirePoolless(ctx, id)
			}
		case now := <-purge.C:
			t.saved.purge(now)
		case <-ctx.Done():
			return
		}
	}
}

// sweep ends overdue sessions. The sessions wait in one line for each bottleneck: the registry, a home that must run the
// close hook, or a pool that must wake them. So a busy worker or pool delays only its own line, and a pool's queue holds
// only a few hooks however many sessions expire. A session stays in the registry until it's first in its line, so a reload
// or a stop loses no waiting hook.
type sweep struct {
	table   *Table
	enders  sync.WaitGroup
	warning rate.Sometimes

	mu    sync.Mutex // guards lines and their fields; not on the path of a tool call
	lines map[bottleneck]*line
}

// bottleneck is what the end of a session waits for. The zero value is the registry.
type bottleneck struct {
	home  *pool.Member // the worker that must run the save hook or the close hook
	wakes *pool.Pool   // the pool that must restore the session before the close hook
}

type line struct {
	waiting []*Entry
	enders  int // the number of goroutines that are ending this line's sessions
}

func bottleneckOf(s *Entry) bottleneck {
	if s.needsLastWake() {
		return bottleneck{wakes: s.pool}
	}
	if n := s.closeNotice(); n.Due() {
		return bottleneck{home: n.Home}
	}
	if _, saver, _ := s.SaveHook(s.State()); saver != nil {
		return bottleneck{home: saver}
	}
	return bottleneck{}
}

// width is how many sessions that wait for this bottleneck may end at once.
func (b bottleneck) width() int {
	switch {
	case b.wakes != nil: // A large memory takes long to load, so half of the workers are left to calls.
		return min(max(b.wakes.Config().Size/2, 1), maxCloseHooks)
	case b.home != nil: // Two per slot, so that one session leaves the registry while another's hook runs.
		return min(2*slotsForHooks(b.home), maxCloseHooks)
	}
	return maxPlainEnds
}

// slotsForHooks returns how many slots of a worker can run a hook. That excludes the extra slots in which calls gather for
// a batch.
func slotsForHooks(m *pool.Member) int {
	w := m.Worker()
	if w == nil {
		return 1
	}
	return max(m.Pool().Slots(m)-w.Description().BatchSlots, 1)
}

func (w *sweep) add(ctx context.Context, s *Entry) {
	b := bottleneckOf(s)
	width := b.width()
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.lines[b]
	if l == nil {
		l = &line{}
		w.lines[b] = l
	}
	l.waiting = append(l.waiting, s)
	if l.enders < width {
		l.enders++
		w.enders.Go(func() { w.work(ctx, b) })
	}
}

// work ends the sessions in the line of b until the line is empty. Once the host is stopping, work skips the remaining
// sessions, because the stop would have to wait for their hooks.
func (w *sweep) work(ctx context.Context, b bottleneck) {
	for s := w.next(b); s != nil; s = w.next(b) {
		if ctx.Err() == nil && w.table.isServing() && !w.end(ctx, s) {
			s.checkLater()
		}
	}
}

// next takes the next session from a line. It returns nil if the calling goroutine should exit.
func (w *sweep) next(b bottleneck) *Entry {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.lines[b]
	if len(l.waiting) > 0 {
		s := l.waiting[0]
		l.waiting[0], l.waiting = nil, l.waiting[1:]
		return s
	}
	l.enders--
	if l.enders == 0 {
		delete(w.lines, b)
	}
	return nil
}

// end expires s, and reports whether s has ended. It blocks until the next session in the line may be ended.
func (w *sweep) end(ctx context.Context, s *Entry) bool {
	if w.table.keepIdle(ctx, s) {
		return false
	}
	x := w.table.expire(ctx, s, time.Now())
	if x == nil {
		return false
	}
	done := x.over
	if x.wakes { // A woken session's close hook has its slot already, so don't wait for that hook.
		done = x.answered
	}
	select {
	case <-done:
	case <-ctx.Done():
		return false
	}
	if err := x.failure(); err != nil && ctx.Err() == nil {
		w.warning.Do(func() {
			w.table.log.Warn("expired sessions couldn't be closed, which is tried again", "sessions", w.table.overdue.count.Load(), "error", err)
		})
	}
	return x.err == nil
}
