package sqlstore

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// retryUnreadable queues the jobs again whose rows were mended, or which an earlier version couldn't read. Each start does that once.
func (s *store) retryUnreadable(ctx context.Context) error {
	jobs, err := s.db.reads().jobs(ctx, "state = '"+string(stateUnreadable)+"'")
	if err != nil {
		return err
	}
	jobs = slices.DeleteFunc(jobs, func(j job) bool { return j.unreadable != nil })
	for some := range slices.Chunk(jobs, maxSteps) {
		if err := s.changeEach(ctx, some, queueUnreadable); err != nil {
			return err
		}
	}
	if !s.db.IsShared || s.Census().Unreadable == 0 {
		return nil
	}
	return s.write(ctx, &step{apply: func(ctx context.Context, c *change) error {
		return c.exec(ctx, "UPDATE snakepit.inbox SET unreadable = false WHERE unreadable")
	}})
}

func queueUnreadable(_ context.Context, c *change, current []job) error {
	for _, j := range current {
		switch {
		case j.state != stateUnreadable:
		case j.Holder != "": // It was running.
			e := errdefs.New(errdefs.OutcomeUnknown, "the job may have run while its row couldn't be read")
			e.MayHaveRun = true
			c.end(j, jobwire.Failed, nil, e)
		default:
			c.queue(j, j.at)
		}
	}
	return nil
}
