package storedjobs

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// From the second crash in a row, a tool's jobs pause for a second, and twice as long each time up to maxCrashPause.
	maxCrashPause = 10 * time.Second
	// crashMemory is for how long a crash counts. It outlasts the longest pause of a repeating job.
	crashMemory = 2 * time.Hour
	// missingPause is the time between two tries of a tool that is missing. Its warning outlasts the longest pause of one job.
	missingPause, missingWarning = 2 * time.Second, 8 * time.Second
)

// pauses says which tools' jobs wait: those of a tool that is missing, and those of one whose jobs end their workers. The pool's
// breaker doesn't count those crashes.
type pauses struct {
	mu      sync.Mutex // guards all below
	crashes map[toolOfPool]streak
	missing map[toolOfPool]absence
}

type absence struct {
	message string
	at      time.Time
}

type toolOfPool struct{ pool, tool string }

type streak struct {
	count int
	job   string // the latest
	at    time.Time
}

// note takes the outcome of a run. Runs that were under way together count as one crash.
func (p *pauses) note(job jobwire.Job, began time.Time, o jobstore.Outcome) {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := toolOfPool{job.Pool, job.Tool}
	last := p.crashes[key]
	switch {
	case o.Verdict == jobstore.NotBegun && errdefs.ReasonOf(o.Err) == errdefs.ToolNotFound:
		p.missing[key] = absence{errdefs.Of(o.Err).Message, time.Now()}
	case o.Verdict != jobstore.Ended && o.Verdict != jobstore.Rejected:
	case !jobstore.IsCrash(o.Err):
		delete(p.missing, key)
		delete(p.crashes, key)
	case time.Since(last.at) > crashMemory:
		p.crashes[key] = streak{1, job.ID, time.Now()}
	case began.After(last.at):
		p.crashes[key] = streak{last.count + 1, job.ID, time.Now()}
	}
}

// pardon forgets the crashes of a tool whose latest crashing job was cancelled.
func (p *pauses) pardon(job jobwire.Job) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if key := (toolOfPool{job.Pool, job.Tool}); p.crashes[key].job == job.ID {
		delete(p.crashes, key)
	}
}

// refusal is jobstore.Config.Refusal.
func (p *pauses) refusal(pool, tool string) error {
	p.mu.Lock()
	last, absent := p.crashes[toolOfPool{pool, tool}], p.missing[toolOfPool{pool, tool}]
	p.mu.Unlock()
	if !absent.at.IsZero() && time.Since(absent.at) < missingPause {
		return &errdefs.Error{Reason: errdefs.ToolNotFound, Message: absent.message, RetryAfter: missingPause - time.Since(absent.at)}
	}
	if last.count < 2 {
		return nil
	}
	left := min(time.Second<<min(last.count-2, 4), maxCrashPause) - time.Since(last.at)
	if left <= 0 {
		return nil
	}
	e := errdefs.New(errdefs.WorkerBusy, "the job waits, since %d jobs of its tool in a row have crashed their workers", last.count)
	e.RetryAfter = left
	return e
}

// isSuspect is jobstore.Config.IsSuspect.
func (p *pauses) isSuspect(pool, tool string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := toolOfPool{pool, tool}
	return p.crashes[key].count > 1 || time.Since(p.missing[key].at) < missingWarning
}

func (p *pauses) warnings() (all []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.crashes, func(_ toolOfPool, last streak) bool { return time.Since(last.at) > crashMemory })
	maps.DeleteFunc(p.missing, func(_ toolOfPool, absent absence) bool { return time.Since(absent.at) > missingWarning })
	for key := range p.missing {
		all = append(all, "stored jobs wait for the tool "+key.tool+", which is missing: bring it back, or cancel those jobs")
	}
	for key, last := range p.crashes {
		if last.count > 1 {
			all = append(all, fmt.Sprintf("the jobs of the tool %s in pool %s are slowed down, since %d in a row have crashed their workers; the latest was %q: mend the tool, or cancel the job",
				key.tool, key.pool, last.count, names.Cut(last.job)))
		}
	}
	slices.Sort(all)
	return all
}
