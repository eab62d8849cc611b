package sqlstore

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// maxDamagedRows bounds damagedRows, since each round of the upkeep reads those rows again.
const maxDamagedRows = 256

// damagedRows has the finished jobs whose rows this node has found damaged. No turn comes for such a job, so it never
// gets stateUnreadable, and only a read finds the damage.
type damagedRows struct {
	mu   sync.Mutex // guards seqs
	seqs map[int64]bool
}

func (j job) isFinishedAndDamaged() bool {
	return j.unreadable != nil && !j.isUnfinished() && j.state != stateUnreadable
}

// note keeps the finished and damaged ones among some jobs.
func (d *damagedRows) note(jobs ...job) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, j := range jobs {
		if j.isFinishedAndDamaged() && len(d.seqs) < maxDamagedRows {
			d.seqs[j.seq] = true
		}
	}
}

func (d *damagedRows) list() []int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.seqs))
}

func (d *damagedRows) forget(seq int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.seqs, seq)
}

// recheckDamagedRows forgets the jobs that have expired, or were replaced or mended.
func (s *store) recheckDamagedRows(ctx context.Context) error {
	seqs := s.damaged.list()
	var jobs []job
	if err := s.db.reads().eachLaterIn(ctx, appendingTo(&jobs), "SELECT "+jobColumns+" FROM snakepit.job WHERE seq IN (%s)", listOf(seqs)); err != nil {
		return err
	}
	for _, seq := range seqs {
		if !slices.ContainsFunc(jobs, func(j job) bool { return j.seq == seq && j.isFinishedAndDamaged() }) {
			s.damaged.forget(seq)
		}
	}
	return nil
}
