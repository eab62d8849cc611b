package sqlstore

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// upkeepEvery is how late a rescue, a report of progress, and a cancel from another node are at most.
const upkeepEvery = 500 * time.Millisecond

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
	s.countRunning(running)
	for _, j := range running {
		if j.Stop != nil {
			s.held.stop(j.run())
		}
	}
	_ = s.rescue(ctx, running)
	_ = s.storeProgress(ctx, running)
	_ = s.expire(ctx)
	_ = s.recheckDamagedRows(ctx)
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
