package lane

import (
	"encoding/binary"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// ErrRevoked is what Recv returns for a revocable call that the worker hasn't begun, and never
// will.
var ErrRevoked = errors.New("the call was taken back before its worker began it")

const (
	claimBytes = 8
	pipeBytes  = 64 << 10
)

// claims is a pipe with the numbers of revocable calls. The worker reads a number before it begins that
// call, and the host reads the numbers to revoke their calls. The kernel gives each number to only one
// of the two readers, even when the worker hangs or is dead.
//
// On a lane with a spool, two of its cells take the pipe's place, which spares both sides a system call.
type claims struct {
	added chan struct{} // capacity 1: a revocable call was opened

	mu        sync.Mutex // guards what follows; held across reads and writes, which don't block
	pipe      pipe
	spool     *spool // nil: the pipe is used
	closed    bool
	unwritten []byte
}

func newClaims() (*claims, []*os.File, error) {
	ours, theirs, err := newPipe()
	if err != nil {
		return nil, nil, err
	}
	return &claims{pipe: ours, added: make(chan struct{}, 1)}, []*os.File{theirs}, nil
}

func (c *claims) add(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.spool == nil {
		c.unwritten = binary.BigEndian.AppendUint64(c.unwritten, id)
	}
}

// flush must come before the calls' frames are written. The worker ends a call whose number
// didn't fit the pipe as revoked.
func (c *claims) flush() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.unwritten) > 0 && !c.closed {
		c.pipe.write(c.unwritten)
		c.unwritten = c.unwritten[:0]
	}
}

// takeAll returns the numbers that the worker hasn't claimed, in their order. With a spool they are
// among open, which has the numbers of the open calls in their order.
func (c *claims) takeAll(open []uint64) (ids []uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil
	}
	if c.spool != nil {
		return c.spool.revoke(open)
	}
	all := append(c.unwritten, c.pipe.read(make([]byte, pipeBytes))...)
	c.unwritten = c.unwritten[:0]
	for ; len(all) >= claimBytes; all = all[claimBytes:] {
		ids = append(ids, binary.BigEndian.Uint64(all))
	}
	return ids
}

func (c *claims) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.pipe.close()
}

// CanRevoke reports whether Request.Revocable has an effect on this lane.
func (l *Lane) CanRevoke() bool { return l.claims != nil }

// watchClaims revokes calls that wait for long, until the lane ends.
func (l *Lane) watchClaims() {
	for l.awaitSignal(l.claims.added) {
		l.mu.Lock()
		before := l.nextID
		l.mu.Unlock()
		if l.pause(l.cfg.RevokeAfter) && l.isRevocationDue(before) {
			l.Recall()
		}
	}
}

// isRevocationDue reports whether an impatient call below a number is open. The pipe gives all its
// numbers at once, so no revocation is due while it may hold the number of another call.
func (l *Lane) isRevocationDue(before uint64) (due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.calls {
		if c.revocable && !c.impatient {
			return false
		}
		due = due || c.impatient && c.id < before
	}
	return due
}

// mayRecall reports whether a new call may have to wait in the worker, and could be sent to another
// worker then. The lane's mutex is held.
func (l *Lane) mayRecall(req *Request) bool {
	if len(l.calls) == 0 || req.Input || req.Resume || isReserved(req.Tool) {
		return false
	}
	if l.marks != nil {
		return len(l.calls) >= l.cfg.MarkAfter
	}
	return l.claims != nil && len(req.Payload) <= l.peer.MaxFrame // a longer call may be overtaken
}

// isReserved recognizes hooks and inspections, which are meant for this very worker.
func isReserved(tool string) bool { return strings.HasPrefix(tool, "snakepit.") }

// Recall ends the calls that wait in the worker with ErrRevoked, whatever their Request.Revocable.
// With Config.MarkAfter that also holds for all later calls that have to wait.
func (l *Lane) Recall() {
	l.revoking.Lock()
	defer l.revoking.Unlock()
	var ids []uint64
	if l.claims != nil {
		ids = l.claims.takeAll(l.openNumbers())
	} else if l.marks != nil {
		ids = l.takeUnmarked()
	}
	for _, id := range ids {
		var e effects
		l.mu.Lock()
		if c := l.calls[id]; c != nil && c.revocable {
			c.err = l.whyRevoked(c)
			e = effects{ready: c.ready, done: l.finish(c)}
		}
		l.mu.Unlock()
		e.fire()
	}
}

func (l *Lane) openNumbers() []uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.calls))
}

// whyRevoked is the error of a call that will never begin. The lane's mutex is held.
func (l *Lane) whyRevoked(c *outbound) error {
	if l.ended && !c.impatient {
		const hasNotRun = false
		return l.endOfCall(l.err, hasNotRun, c.at)
	}
	return ErrRevoked
}

// awaitSignal waits for a signal on ch. It reports false if the lane ends first.
func (l *Lane) awaitSignal(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	case <-l.done:
		return false
	}
}

// pause waits for the duration d. It reports false if the lane ends first.
func (l *Lane) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-l.done:
		return false
	}
}
