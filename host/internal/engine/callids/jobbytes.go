package callids

import (
	"sync"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// These bound the arguments of the jobs that wait on one node.
const (
	// MaxJobBytes is for all callers together. Only a job that waits alone may be larger.
	MaxJobBytes = 256 << 20
	// maxCallerJobBytes is for one caller. Its first job may be larger.
	maxCallerJobBytes = 64 << 20
	// firstJobBytes is the part of MaxJobBytes that is left to callers without a waiting job.
	firstJobBytes = 64 << 20
)

// jobBytes counts the arguments of the jobs that wait for a worker.
type jobBytes struct {
	mu       sync.Mutex // guards the fields below
	total    int
	byCaller map[string]int
}

// take counts a new job until giveBack, or fails with rate_limited.
func (b *jobBytes) take(r driver.Request) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	size, own := r.PayloadSize(), b.byCaller[r.Caller]
	if own > 0 && own+size > maxCallerJobBytes {
		return tooManyBytes("the caller's waiting jobs", own, maxCallerJobBytes, size)
	}
	limit := MaxJobBytes
	if own > 0 {
		limit -= firstJobBytes
	}
	if b.total > 0 && b.total+size > limit {
		return tooManyBytes("all waiting jobs", b.total, limit, size)
	}
	b.change(r.Caller, size)
	return nil
}

func tooManyBytes(jobs string, held, limit, size int) error {
	e := errdefs.New(errdefs.RateLimited, "%s on this node have %d bytes of arguments, and may have %d; this job of %d bytes wasn't started", jobs, held, limit, size)
	e.Hint = "start it again when a waiting job has begun, or cancel one"
	return e
}

// count is take for a job that another host has accepted, and that no limit refuses.
func (b *jobBytes) count(r driver.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.change(r.Caller, r.PayloadSize())
}

func (b *jobBytes) giveBack(r driver.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.change(r.Caller, -r.PayloadSize())
}

// change adds to a caller's bytes. The mutex is held.
func (b *jobBytes) change(caller string, bytes int) {
	if b.byCaller == nil {
		b.byCaller = map[string]int{}
	}
	b.total += bytes
	b.byCaller[caller] += bytes
	if b.byCaller[caller] == 0 {
		delete(b.byCaller, caller)
	}
}
