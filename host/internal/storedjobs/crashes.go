package storedjobs

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

const (
	// From the second crash in a row, a tool's jobs pause for a second, and twice as long each time up to maxCrashPause.
	maxCrashPause = 10 * time.Second
	// crashMemory is for how long a crash counts. It outlasts the longest pause of a repeating job.
	crashMemory = 2 * time.Hour
)

// crashes slows down the jobs of a tool whose jobs end their workers. The pool's breaker doesn't count those crashes.
type crashes struct {
	mu     sync.Mutex // guards byTool
	byTool map[toolOfPool]streak
}

type toolOfPool struct{ pool, tool string }

type streak struct {
	count int
	job   string // the latest
	at    time.Time
}

// note takes the outcome of a run. Runs that were under way together count as one crash.
func (c *crashes) note(job jobwire.Job, began time.Time, o jobstore.Outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := toolOfPool{job.Pool, job.Tool}
	last := c.byTool[key]
	switch {
	case o.Verdict != jobstore.Ended:
	case !jobstore.IsCrash(o.Err):
		delete(c.byTool, key)
	case time.Since(last.at) > crashMemory:
		c.byTool[key] = streak{1, job.ID, time.Now()}
	case began.After(last.at):
		c.byTool[key] = streak{last.count + 1, job.ID, time.Now()}
	}
}

// refuse fails while the jobs of a tool pause.
func (c *crashes) refuse(job jobwire.Job) error {
	c.mu.Lock()
	last := c.byTool[toolOfPool{job.Pool, job.Tool}]
	c.mu.Unlock()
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

func (c *crashes) warnings() (all []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.byTool, func(_ toolOfPool, last streak) bool { return time.Since(last.at) > crashMemory })
	for key, last := range c.byTool {
		if last.count > 1 {
			all = append(all, fmt.Sprintf("the jobs of the tool %s in pool %s are slowed down, since %d in a row have crashed their workers; the latest was %q: mend the tool, or cancel the job",
				key.tool, key.pool, last.count, names.Cut(last.job)))
		}
	}
	slices.Sort(all)
	return all
}
