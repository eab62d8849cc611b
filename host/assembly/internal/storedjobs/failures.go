package storedjobs

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	failuresAMinute = 10 // that are logged of one tool, at each level
	maxLoggedError  = 2 << 10
)

// failureLog logs the failures of jobs at a bounded rate.
type failureLog struct {
	log hclog.Logger

	mu     sync.Mutex // guards all below
	since  time.Time
	counts map[failureKind]int
}

type failureKind struct {
	toolOfPool

	isFinal bool
}

// note is jobstore.Config.Failed.
func (f *failureLog) note(job jobwire.Job, err error, isFinal bool) {
	count := f.count(failureKind{toolOfPool{job.Pool, job.Tool}, isFinal})
	if count > failuresAMinute {
		return
	}
	e := errdefs.Of(err)
	fields := []any{"job", job.ID, "pool", job.Pool, "tool", job.Tool, "attempt", job.Attempt, "reason", e.Reason, "error", names.Line(e.Message, maxLoggedError)}
	if e.Exception != nil && e.Exception.Traceback != "" {
		fields = append(fields, "traceback", e.Exception.Traceback)
	}
	if count == failuresAMinute {
		fields = append(fields, "note", "further failures of this tool aren't logged for up to a minute; `snakepit jobs` lists all")
	}
	if isFinal {
		f.log.Error("a job has failed", fields...)
	} else {
		f.log.Warn("an attempt of a job has failed, and it's tried again", fields...)
	}
}

func (f *failureLog) count(kind failureKind) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.since) > time.Minute {
		f.since, f.counts = time.Now(), map[failureKind]int{}
	}
	f.counts[kind]++
	return f.counts[kind]
}
