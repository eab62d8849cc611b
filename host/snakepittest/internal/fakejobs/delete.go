package fakejobs

import (
	"slices"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

func (q *Queue) deleteAll(r jobwire.Request) (jobwire.Count, error) {
	if err := r.CheckFilter(); err != nil {
		return jobwire.Count{}, err
	}
	return q.deleteEnded(func(j *job) bool { return j.fits(r) })
}

func (q *Queue) deleteOne(meant *job) error {
	if meant.Ended == 0 {
		return jobwire.NotEnded(meant.State)
	}
	_, err := q.deleteEnded(func(j *job) bool { return j == meant })
	return err
}

// deleteEnded begins with the latest job, since a job needs only earlier ones.
func (q *Queue) deleteEnded(isMeant func(*job) bool) (count jobwire.Count, _ error) {
	var kept int64
	for i, j := range slices.Backward(q.jobs) {
		switch {
		case j.Ended == 0 || !isMeant(j):
		case slices.ContainsFunc(q.jobs, j.isNeededBy):
			kept++
		default:
			j.isReplaced = true // A job that it blocks can't run any more.
			q.jobs = slices.Delete(q.jobs, i, i+1)
			count.Jobs++
		}
	}
	if kept > 0 {
		return count, jobwire.StillNeeded(count.Jobs, kept)
	}
	return count, nil
}

func (j *job) isNeededBy(other *job) bool {
	runsAnyway := other.Ended == 0 && other.BlockedBy == ""
	return slices.Contains(other.needs, j) && (runsAnyway || (other.State != jobwire.Done && j.State == jobwire.Done))
}
