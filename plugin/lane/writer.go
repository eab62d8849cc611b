package lane

import (
	"runtime"
	"time"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// progressEvery is how often a call may report how far it has come.
const progressEvery = 50 * time.Millisecond

// writer holds what waits to be written. Lane.mu guards it, with one exception: the goroutine
// that has set active uses batch and rooms without it. There is one such goroutine at a
// time.
type writer struct {
	active    bool // a goroutine is writing
	unflushed bool // the carrier holds bytes of the last attempt
	crowded   bool // several calls had data for the last batch

	drain    bool
	logLevel string // to be told; empty: none
	credit   int64  // of a credit frame for the lane that's due
	pings    []uint64
	pongs    []uint64
	refused  []refusal
	control  []*stream // with a control frame to write
	progress []*stream // with a report to write, sooner or later
	data     ring      // with a frame that costs credit; they take turns

	returns    []uint64 // the offsets of the worker's loans that were read
	arenasIdle bool     // to be told

	batch batch
	rooms []chan struct{} // to be signalled when the batch is out
}

// refusal is the end of a call that was never taken.
type refusal struct {
	id  uint64
	err *snakepitv1.Error
}

// clear forgets everything: the lane has ended.
func (w *writer) clear() {
	w.drain, w.logLevel, w.credit = false, "", 0
	w.pings, w.pongs, w.refused, w.control, w.progress = nil, nil, nil, nil, nil
	w.data = ring{}
}

func (w *writer) urgent() bool {
	return len(w.returns) > 0 || w.arenasIdle || w.drain || w.logLevel != "" || w.credit > 0 || len(w.control) > 0 || len(w.pings) > 0 || len(w.pongs) > 0 || len(w.refused) > 0
}

// pending reports whether there is something to write and no goroutine is writing.
func (l *Lane) pending() bool {
	w := &l.writer
	return !w.active && !l.ended && (w.unflushed || w.urgent() || l.credit > 0 && w.data.n > 0)
}

// schedule puts a call in the queue where its next frame belongs, if it may go.
func (l *Lane) schedule(s *stream) {
	if s.out.control() {
		l.control(s)
		return
	}
	if !s.inData && s.out.sendable(l.peer.MaxFrame) {
		s.inData = true
		l.writer.data.push(s)
	}
}

func (l *Lane) control(s *stream) {
	if !s.inControl {
		s.inControl = true
		l.writer.control = append(l.writer.control, s)
	}
}

// returnCredit schedules the credit that a call owes to the other side.
func (l *Lane) returnCredit(s *stream) {
	if s.ended {
		return
	}
	if n := s.in.credit(); n > 0 {
		s.creditDue += n
		l.control(s)
	}
}

// flush writes what waits. For a sole call on a carrier that never blocks it writes at once, which
// saves a switch of goroutines and 15 % of a small call's time. Otherwise the writer's goroutine
// writes the frames of several calls together.
func (l *Lane) flush() {
	if l.nonBlocking == nil {
		signal(l.wake)
		return
	}
	l.mu.Lock()
	if !l.pending() || l.writer.unflushed || !l.hasSoleCall() {
		wake := l.pending()
		l.mu.Unlock()
		if wake {
			signal(l.wake)
		}
		return
	}
	frames := l.compose(time.Now())
	l.mu.Unlock()
	if len(frames) == 0 { // what waited was cancelled; another goroutine may be the writer by now
		return
	}
	l.claims.flush()
	all, err := l.nonBlocking.WriteNow(frames)
	if err != nil {
		l.fail(err)
		return
	}
	if l.endWrite(!all) {
		signal(l.wake)
	}
}

// hasSoleCall reports whether no other call is open or likely to follow at once. A worker answers a batch
// in one write, so the next batch's first call finds the lane empty.
func (l *Lane) hasSoleCall() bool { return len(l.calls)+len(l.served) <= 1 && !l.writer.crowded }

// write is the writer's goroutine. It returns when the lane has ended.
func (l *Lane) write() error {
	for {
		frames, flush, due := l.beginWrite()
		var err error
		switch {
		case flush:
			err = l.nonBlocking.Flush()
		case len(frames) > 0:
			l.claims.flush()
			err = l.carrier.Write(frames)
		default:
			if !l.awaitWork(due) {
				return nil
			}
			continue
		}
		if err != nil {
			return err // the carrier may still have the frames, so nothing may be written after this
		}
		const allFlushed = false // the carrier has written everything
		l.endWrite(allFlushed)
	}
}

// beginWrite makes the caller the active writer, if there is something to write. Otherwise due
// is the time until the next progress report, and zero when none waits.
func (l *Lane) beginWrite() (frames []*snakepitv1.Frame, flush bool, due time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := &l.writer
	if w.active || l.ended {
		return nil, false, 0
	}
	if w.unflushed {
		w.active = true
		return nil, true, 0
	}
	now := time.Now()
	if frames := l.compose(now); len(frames) > 0 {
		return frames, false, 0
	}
	for _, s := range w.progress {
		if wait := max(s.reported.Add(progressEvery).Sub(now), 1); due == 0 || wait < due {
			due = wait
		}
	}
	return nil, false, due
}

// awaitWork waits for something to write. It reports false when the lane has ended.
func (l *Lane) awaitWork(due time.Duration) bool {
	var timer <-chan time.Time
	if due > 0 {
		t := time.NewTimer(due)
		defer t.Stop()
		timer = t.C
	}
	select {
	case <-l.wake:
		runtime.Gosched() // other goroutines that are about to write join the batch
	case <-timer:
	case <-l.done:
		return false
	}
	return true
}

// endWrite ends the caller's turn as the writer, and reports whether there is more to write.
func (l *Lane) endWrite(unflushed bool) bool {
	w := &l.writer
	for i, room := range w.rooms {
		signal(room)
		w.rooms[i] = nil
	}
	w.rooms = w.rooms[:0]
	w.batch.reset()
	l.mu.Lock()
	defer l.mu.Unlock()
	w.active = false
	w.unflushed = unflushed
	return l.pending()
}

// compose makes the next batch: control frames first, then the calls in turn. If the batch
// isn't empty, the caller is the active writer and has to write it.
func (l *Lane) compose(now time.Time) []*snakepitv1.Frame {
	w := &l.writer
	l.composeLane(now)
	l.composeReturns()
	l.composeReports(now)
	for i, s := range w.control {
		s.inControl = false
		w.control[i] = nil
		l.composeControl(s, now)
	}
	w.control = w.control[:0]
	if w.data.n > 0 {
		w.crowded = w.data.n > 1
	}
	for w.batch.bytes < batchBytes && l.credit > 0 && w.data.n > 0 {
		s := w.data.pop()
		s.inData = false
		if !s.out.control() && s.out.sendable(l.peer.MaxFrame) {
			l.composeMessage(s, now)
		}
		l.schedule(s)
	}
	w.active = len(w.batch.frames) > 0
	return w.batch.frames
}

// composeLane adds the frames that belong to no open call.
func (l *Lane) composeLane(now time.Time) {
	w := &l.writer
	b := &w.batch
	if w.drain {
		b.control(0, &snakepitv1.Frame{Kind: &snakepitv1.Frame_Drain{Drain: &snakepitv1.Drain{}}})
	}
	if w.logLevel != "" {
		b.control(0, &snakepitv1.Frame{Optional: true, Kind: &snakepitv1.Frame_LogLevel{LogLevel: &snakepitv1.LogLevel{Level: w.logLevel}}})
	}
	if w.credit > 0 {
		b.control(0, creditFrame(w.credit))
	}
	for _, nonce := range w.pings {
		b.control(0, &snakepitv1.Frame{Kind: &snakepitv1.Frame_Ping{Ping: &snakepitv1.Ping{Nonce: nonce}}})
	}
	for _, nonce := range w.pongs {
		pong := &snakepitv1.Pong{Nonce: nonce, BusyUs: uint64(max(l.busy(now).Microseconds(), 0))}
		b.control(0, &snakepitv1.Frame{Kind: &snakepitv1.Frame_Pong{Pong: pong}})
	}
	for _, r := range w.refused {
		b.endCall(r.id, nil, r.err, lastFrame)
	}
	w.drain, w.logLevel, w.credit = false, "", 0
	w.pings, w.pongs, w.refused = w.pings[:0], w.pongs[:0], w.refused[:0]
}

func cancelFrame(reason string) *snakepitv1.Frame {
	return &snakepitv1.Frame{Kind: &snakepitv1.Frame_Cancel{Cancel: &snakepitv1.Cancel{Reason: reason}}}
}

func creditFrame(n int64) *snakepitv1.Frame {
	return &snakepitv1.Frame{Kind: &snakepitv1.Frame_Credit{Credit: &snakepitv1.Credit{Bytes: uint64(n)}}} //nolint:gosec // positive
}

// composeReports adds the progress reports that are due.
func (l *Lane) composeReports(now time.Time) {
	w := &l.writer
	later := w.progress[:0]
	for _, s := range w.progress {
		switch {
		case s.progress == nil || s.ended:
			s.inProgress = false
		case now.Sub(s.reported) < progressEvery:
			later = append(later, s)
		default:
			s.inProgress = false
			l.composeReport(s, now)
		}
	}
	clear(w.progress[len(later):])
	w.progress = later
}

func (l *Lane) composeReport(s *stream, now time.Time) {
	if s.progress == nil || !s.served {
		return
	}
	f := &snakepitv1.Frame{Optional: true, Kind: &snakepitv1.Frame_Progress{Progress: s.progress}}
	l.writer.batch.control(s.id, f)
	s.progress, s.reported = nil, now
}

// composeControl adds a call's control frames.
func (l *Lane) composeControl(s *stream, now time.Time) {
	b := &l.writer.batch
	if s.cancel != "" && !s.ended {
		b.control(s.id, cancelFrame(s.cancel))
	}
	if s.creditDue > 0 && !s.ended {
		b.control(s.id, creditFrame(s.creditDue))
	}
	s.cancel, s.creditDue = "", 0
	if s.out.control() {
		l.composeMessage(s, now)
		l.schedule(s)
	}
}

// composeMessage adds the next frame of a call's next message, or its half-close.
func (l *Lane) composeMessage(s *stream, now time.Time) {
	it, part, more, first := s.out.next(l.peer.MaxFrame)
	l.credit -= it.kind.cost(part)
	b := &l.writer.batch
	switch it.kind {
	case kindCall:
		l.composeCall(s, part, more, first, now)
	case kindData:
		b.chunk(s.id, part, more)
	case kindHalfClose:
		b.control(s.id, &snakepitv1.Frame{Kind: &snakepitv1.Frame_HalfClose{HalfClose: &snakepitv1.HalfClose{}}})
	case kindEnd:
		l.composeEnd(s, it, part, more, now)
	}
	if s.room != nil && s.out.queued < sendAhead {
		l.writer.rooms = append(l.writer.rooms, s.room)
	}
}

func (l *Lane) composeCall(s *stream, part []byte, more, first bool, now time.Time) {
	c := l.calls[s.id]
	c.begun, c.sent = true, !more
	var req *Request
	if first {
		req = &c.req
	}
	open := l.writer.batch.openCall(s.id, req, req.timeout(now), part, more)
	open.Loan, open.Revocable = c.loan, c.revocable
	open.Keep, open.Resume = 0, false
	open.Digest, open.Run = 0, 0
	if req != nil {
		open.Keep, open.Resume = req.Keep, req.Resume
		open.Digest, open.Run = req.Digest, req.Run
		c.req = Request{} // lets go of the arguments
	}
	if c.lateCancel != "" && !more {
		l.writer.batch.control(s.id, cancelFrame(c.lateCancel))
	}
}

func (l *Lane) composeEnd(s *stream, it item, part []byte, more bool, now time.Time) {
	l.composeReport(s, now)
	if more {
		l.writer.batch.endCall(s.id, part, nil, moreFollows)
		return
	}
	l.writer.batch.endCall(s.id, part, it.err, lastFrame)
	s.ended = true
	delete(l.served, s.id)
}
