package storedjobs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// usualWait is how long a due job may wait before it says why.
const usualWait = time.Second

// waitsFor returns jobwire.Job.WaitsFor. It doesn't block.
func (l *Layer) waitsFor(j jobwire.Job) string {
	store := l.store.Load()
	if store == nil || j.Ready == 0 || l.since(jobwire.Time(max(j.Due, j.Ready))) < usualWait {
		return ""
	}
	census := (*store).Census()
	if census.Paused != "" {
		return ""
	}
	if most := l.maxRunning(j.Pool, j.Tool); most > 0 && census.RunningOf[jobstore.Tool{Pool: j.Pool, Name: j.Tool}] >= most {
		return fmt.Sprintf("max_running: its tool allows %s at a time; raise that in @tool to run more", jobsText(most))
	}
	size := l.shares.fullSize(j.Pool)
	if size == 0 {
		return ""
	}
	where := ""
	if l.cfg.IsNode {
		where = " on this node"
	}
	return fmt.Sprintf("job_share: its pool runs %s at a time%s; raise job_share or pool_size, or give long jobs a pool of their own", jobsText(size), where)
}

func jobsText(count int) string {
	if count == 1 {
		return "1 job"
	}
	return fmt.Sprintf("%d jobs", count)
}

// noteMissedRuns keeps a warning for each of some schedules that has missed a run, while it waits for a limit.
func (l *Layer) noteMissedRuns(ctx context.Context, ids []string) {
	store := l.store.Load()
	if store == nil {
		return
	}
	if oldest := (*store).Census().OldestDue; oldest == 0 || l.since(jobwire.Time(oldest)) < usualWait {
		ids = nil
	}
	var warnings []string
	for _, id := range ids {
		job, _ := (*store).Get(ctx, id) // The status has the store's trouble.
		if why := l.waitsFor(job); job.HasMissedRun && why != "" {
			warnings = append(warnings, "the job "+id+" has missed a run, since it waits for "+why)
		}
	}
	earlier := loadTexts(&l.missedRuns)
	l.missedRuns.Store(&warnings)
	for _, text := range warnings {
		if !slices.Contains(earlier, text) {
			l.cfg.Store.Log.Warn(text)
		}
	}
}
