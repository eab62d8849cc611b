package sqlstore

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// Delete implements jobstore.Jobs.
func (s *store) Delete(ctx context.Context, id string) (jobwire.Job, error) {
	found, err := s.find(ctx, id)
	if err != nil {
		return jobwire.Job{}, err
	}
	if found.isUnfinished() {
		return jobwire.Job{}, jobwire.NotEnded(found.describe().State)
	}
	count, err := s.removeEnded(ctx, []job{found}, func(job) bool { return true })
	if err == nil && count == 0 {
		err = jobwire.StillNeeded(0, 1)
	}
	return found.describe(), err
}

// DeleteAll implements jobstore.Jobs. Deleting a job frees the jobs that it has needed, so it goes on while that helps.
func (s *store) DeleteAll(ctx context.Context, filter jobstore.Filter) (count int64, _ error) {
	filter.Until = min(cmp.Or(filter.Until, math.MaxInt64), s.clock.now()+time.Millisecond.Microseconds()) // Further jobs end meanwhile.
	for keptBefore := int64(0); ; {
		deleted, kept, err := s.deleteOnce(ctx, filter)
		count += deleted
		switch {
		case err != nil || kept == 0:
			return count, err
		case deleted == 0 && kept == keptBefore:
			return count, jobwire.StillNeeded(count, kept)
		}
		keptBefore = kept
	}
}

func (s *store) deleteOnce(ctx context.Context, filter jobstore.Filter) (deleted, kept int64, err error) {
	ended := section{states: []jobwire.State{jobwire.Done, jobwire.Failed, jobwire.Cancelled}, isLatestFirst: true}
	deleted, err = s.changeAll(ctx, ended, filter, func(jobs []job) (int64, error) {
		count, err := s.removeEnded(ctx, jobs, func(j job) bool { return j.at < filter.Until })
		kept += int64(len(jobs) - count)
		return int64(count), err
	})
	return deleted, kept, err
}
