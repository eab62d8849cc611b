package sqlstore

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// upkeepEvery is how late a rescue, a report of progress, and a cancel from another node are at most.
	upkeepEvery = 500 * time.Millisecond
	// expiriesAtOnce bounds the transactions of one upkeep that delete ended jobs.
	expiriesAtOnce = 16
)

// every runs a task until ctx ends.
func every(ctx context.Context, pause time.Duration, task func(context.Context)) {
	for {
		bounded, cancel := context.WithTimeout(ctx, baseTimeout)
		task(bounded)
		cancel()
		if !sleep.For(ctx, pause) {
			return
		}
	}
}

// keepUp leaves its errors to the next round. The census and the writer report a database that is in trouble.
func (s *store) keepUp(ctx context.Context) {
	if s.storeKeptOutcomes(ctx) != nil {
		return
	}
	if !s.hasRetriedUnreadable {
		s.hasRetriedUnreadable = s.retryUnreadable(ctx) == nil
	}
	running, err := s.db.reads().jobs(ctx, "state = 'running'")
	if err != nil {
		return
	}
	for _, j := range running {
		if j.Stop != nil {
			s.held.stop(j.run())
		}
	}
	_ = s.rescue(ctx, running)
	_ = s.storeProgress(ctx, running)
	for range expiriesAtOnce {
		if isFull, err := s.expire(ctx); !isFull || err != nil {
			break
		}
	}
	if s.db.Shrink != nil {
		_ = s.db.Shrink(ctx)
	}
}

func (s *store) storeProgress(ctx context.Context, running []job) error {
	var reporting []job
	reports := map[runID]*jobwire.Progress{}
	for _, j := range running {
		if p := s.held.takeProgress(j.run()); p != nil {
			reporting, reports[j.run()] = append(reporting, j), p
		}
	}
	return s.changeEach(ctx, reporting, func(_ context.Context, c *change, current []job) error {
		for _, j := range current {
			if p := reports[j.run()]; p != nil {
				j.Progress = p
				c.put(j)
			}
		}
		return nil
	})
}

// expire deletes some of the jobs that have ended more than the TTL ago, and reports whether there may be more.
func (s *store) expire(ctx context.Context) (isFull bool, err error) {
	before := s.clock.now() - s.cfg.TTL.Microseconds()
	jobs, err := s.db.reads().jobs(ctx, "state IN ('done', 'failed', 'cancelled') AND at < ? ORDER BY state, at LIMIT ?", before, maxSteps)
	if err != nil {
		return false, err
	}
	return len(jobs) == maxSteps, s.changeEach(ctx, jobs, func(_ context.Context, c *change, current []job) error {
		for _, j := range current {
			if !j.isUnfinished() && j.at < before {
				c.remove(j)
			}
		}
		return nil
	})
}
