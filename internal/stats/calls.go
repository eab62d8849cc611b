package stats

import (
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Calls counts each call of a pool once, by what its caller was told. A call that was tried on three workers
// counts once here, and once in the [Runs] of each worker.
//
// In [Totals], Received is always the sum of OK, Open and all Errors.
type Calls struct {
	received atomic.Uint64
	calls    atomic.Uint64
	ok       atomic.Uint64
	errors   Failures
	retried  atomic.Uint64
	bytesIn  atomic.Uint64
	bytesOut atomic.Uint64
	queue    Recorder
	run      Recorder
}

// Totals are the counts of Calls at one moment.
type Totals struct {
	Received  uint64                    // calls that found the pool
	Open      uint64                    // of those, calls that have no answer yet
	Calls     uint64                    // calls that were started on a worker
	OK        uint64                    // calls that ended with a result
	Errors    map[errdefs.Reason]uint64 // calls that ended with an error
	Retried   uint64                    // starts beyond a call's first
	QueueTime Histogram                 // from a call's arrival until it was started, or gave up waiting
	RunTime   Histogram                 // from a call's first start until its caller had the answer
	BytesIn   uint64                    // arguments and chunks from callers
	BytesOut  uint64                    // chunks and results to callers
}

// NewCalls counts from zero.
func NewCalls() *Calls { return &Calls{errors: NewFailures()} }

// Arrive counts a call that has found the pool, with the bytes of its arguments.
func (c *Calls) Arrive(payload int) {
	c.received.Add(1)
	c.Input(payload)
}

// Input counts bytes that a caller sent.
func (c *Calls) Input(n int) {
	if n > 0 {
		c.bytesIn.Add(uint64(n))
	}
}

// Output counts bytes that a caller got.
func (c *Calls) Output(n int) {
	if n > 0 {
		c.bytesOut.Add(uint64(n))
	}
}

// Start counts a call's first start on a worker, for which it had waited so long.
func (c *Calls) Start(waited time.Duration) {
	c.calls.Add(1)
	c.queue.Observe(waited)
}

// Retry counts a start after a call's first.
func (c *Calls) Retry() { c.retried.Add(1) }

// End counts the end of a call. arrived, began and now are times on one clock. began is the time of the first
// start, or zero if the call never started.
func (c *Calls) End(arrived, began, now time.Duration, err error) {
	if began != 0 {
		c.run.Observe(now - began)
	}
	if err == nil {
		c.ok.Add(1)
		return
	}
	reason := errdefs.ReasonOf(err)
	if began == 0 && gaveUp(reason) {
		c.queue.Observe(now - arrived)
	}
	c.errors.Add(reason)
}

// gaveUp reports whether a call without a start has waited in vain. Without the times of
// those calls a full queue would look fast, since its slowest calls would be missing. The
// calls that were refused at once are left out for the same reason: their times are zero.
func gaveUp(r errdefs.Reason) bool {
	switch r { //nolint:exhaustive // the rest are refusals
	case errdefs.QueueTimeout, errdefs.NoWorkers, errdefs.Deadline, errdefs.Cancelled:
		return true
	}
	return false
}

// Totals gives the counts. It reads the ends before the arrivals, so that Open is never
// negative.
func (c *Calls) Totals() Totals {
	t := Totals{
		OK: c.ok.Load(), Errors: c.errors.ByReason(), Retried: c.retried.Load(),
		RunTime: c.run.Snapshot(), QueueTime: c.queue.Snapshot(), Calls: c.calls.Load(),
		BytesIn: c.bytesIn.Load(), BytesOut: c.bytesOut.Load(),
	}
	ended := t.OK
	for _, n := range t.Errors {
		ended += n
	}
	t.Received = c.received.Load()
	t.Open = t.Received - ended
	return t
}

// Runs counts the runs of one worker. Its zero value counts from zero.
type Runs struct {
	started   atomic.Uint64
	errors    atomic.Uint64
	lastError atomic.Pointer[errdefs.Reason] // nil: none yet
	ran       atomic.Int64                   // nanoseconds
}

// Start counts a run that was started.
func (r *Runs) Start() { r.started.Add(1) }

// Started is the number of runs that were started.
func (r *Runs) Started() uint64 { return r.started.Load() }

// Fail counts a run that ended with an error.
func (r *Runs) Fail(reason errdefs.Reason) {
	r.errors.Add(1)
	r.lastError.Store(&reason)
}

// Errors is the number of runs that ended with an error, and the newest error's reason.
func (r *Runs) Errors() (n uint64, last errdefs.Reason) {
	if newest := r.lastError.Load(); newest != nil {
		last = *newest
	}
	return r.errors.Load(), last
}

// Ran adds the time in which a run had a slot.
func (r *Runs) Ran(d time.Duration) { r.ran.Add(int64(d)) }

// Time is the sum of the times that Ran was given; runs that haven't ended aren't in it.
func (r *Runs) Time() time.Duration { return time.Duration(r.ran.Load()) }
