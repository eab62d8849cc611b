package plugin

import "sync/atomic"

// allowance is how much a worker in a sandbox may still print before its next call. A nil allowance has no bound.
type allowance struct {
	each int64
	left atomic.Int64
}

// newAllowance returns nil if bytes is zero.
func newAllowance(bytes int64) *allowance {
	if bytes == 0 {
		return nil
	}
	a := &allowance{each: bytes}
	a.renew()
	return a
}

func (a *allowance) renew() {
	if a != nil {
		a.left.Store(a.each)
	}
}

// take reports whether a piece of output may be logged. It tells the log when the allowance is used up.
func (a *allowance) take(bytes int, log *workerLog) bool {
	if a == nil {
		return true
	}
	left := a.left.Add(-int64(bytes))
	hadSome := left+int64(bytes) > 0
	if hadSome && left <= 0 {
		// It's an error, since errors may be among what is dropped.
		log.logger.Error("the worker has printed all that sandbox_output allows; the rest is dropped until its next call", "bytes", a.each)
	}
	return hadSome
}
