package sqlstore

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

const (
	// expiriesAtOnce bounds the transactions of one upkeep that delete the ended jobs of one state.
	expiriesAtOnce = 16
	// sweepAnew is after how long the jobs that had to stay are looked at again, unless the TTL is shorter.
	sweepAnew = 10 * time.Minute
)

// sweep remembers how far the expiry has come, so that the jobs which stay beyond their time aren't read at each upkeep.
type sweep struct {
	began time.Time
	after map[jobwire.State]place
}

// isOnlyRecord reports whether a job has ended more than the TTL ago. Its id and its room are free for new jobs.
func (s *store) isOnlyRecord(j job, now int64) bool {
	return j.exists() && !j.isUnfinished() && j.state != stateUnreadable && j.at < now-s.cfg.TTL.Microseconds()
}

// expire deletes some of the jobs whose time is over. A run stays for as long as a failed job, and beyond that while
// it's among the last runs of a repeating job that goes on.
func (s *store) expire(ctx context.Context) error {
	if time.Since(s.sweep.began) > min(sweepAnew, s.cfg.TTL) {
		s.sweep = sweep{time.Now(), map[jobwire.State]place{}}
	}
	now := s.clock.now()
	for state, ttl := range map[jobwire.State]time.Duration{jobwire.Done: s.cfg.TTL, jobwire.Cancelled: s.cfg.TTL, jobwire.Failed: s.cfg.RecordTTL} {
		before := now - ttl.Microseconds()
		for range expiriesAtOnce {
			jobs, err := s.readSection(ctx, section{states: []jobwire.State{state}}, jobstore.Filter{Until: before}, s.sweep.after[state], maxSteps)
			if err != nil {
				return err
			}
			if len(jobs) == 0 {
				break
			}
			last := placeOf(jobs[len(jobs)-1])
			if jobs, err = s.withoutKeptRuns(ctx, jobs, now); err == nil {
				_, err = s.removeEnded(ctx, jobs, func(j job) bool { return j.at < before })
			}
			if err != nil {
				return err
			}
			s.sweep.after[state] = last
		}
	}
	return nil
}

func (s *store) withoutKeptRuns(ctx context.Context, jobs []job, now int64) ([]job, error) {
	jobs = slices.DeleteFunc(jobs, func(j job) bool { return j.parent != 0 && j.at >= now-s.cfg.RecordTTL.Microseconds() })
	parents, err := s.parentsOf(ctx, jobs)
	if err != nil {
		return nil, err
	}
	for _, p := range parents {
		if !p.isUnfinished() {
			continue
		}
		older, err := s.runsBeforeLast(ctx, p.id, 1)
		if err != nil {
			return nil, err
		}
		jobs = slices.DeleteFunc(jobs, func(j job) bool { return j.parent == p.seq && (len(older) == 0 || j.id > older[0].id) })
	}
	return jobs, nil
}

func (s *store) parentsOf(ctx context.Context, jobs []job) (parents []job, err error) {
	var seqs []int64
	for _, j := range jobs {
		if j.parent != 0 {
			seqs = append(seqs, j.parent)
		}
	}
	slices.Sort(seqs)
	err = s.db.reads().eachLaterIn(ctx, appendingTo(&parents), "SELECT "+jobColumns+" FROM snakepit.job WHERE seq IN (%s)", listOf(slices.Compact(seqs)))
	return parents, err
}

// removeEnded deletes those of some jobs that have ended, may go, and aren't needed. It counts them.
func (s *store) removeEnded(ctx context.Context, jobs []job, mayGo func(job) bool) (count int, err error) {
	err = s.changeEach(ctx, jobs, func(ctx context.Context, c *change, current []job) error {
		needed, err := c.stillNeeded(ctx, current)
		count = 0
		for _, read := range current {
			if j := c.known[read.seq]; err == nil && !j.isUnfinished() && mayGo(j) && !needed[j.seq] {
				c.remove(j)
				count++
			}
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	return count, nil
}

// makeRoom deletes the oldest few of an owner's or of all records, and reports whether there were any.
func (s *store) makeRoom(ctx context.Context, owner string, isOfAll bool) bool {
	few := 16
	now := s.clock.now()
	filter := jobstore.Filter{Owner: owner, Until: now - s.cfg.TTL.Microseconds()}
	if isOfAll {
		filter.Owner = ""
	}
	for after := (place{}); ; few = min(4*few, maxSteps) { // Many may have to stay, since other jobs need them.
		jobs, err := s.readSection(ctx, section{states: []jobwire.State{jobwire.Done, jobwire.Failed, jobwire.Cancelled}}, filter, after, few)
		if err != nil || len(jobs) == 0 {
			return false
		}
		after = placeOf(jobs[len(jobs)-1])
		jobs = slices.DeleteFunc(jobs, func(j job) bool { return !isOfAll && j.owner != owner }) // The empty owner is no filter.
		if count, err := s.removeEnded(ctx, jobs, func(j job) bool { return s.isOnlyRecord(j, now) }); count > 0 || err != nil {
			return count > 0
		}
	}
}
