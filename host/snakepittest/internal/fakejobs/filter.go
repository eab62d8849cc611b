package fakejobs

import (
	"cmp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

func (q *Queue) list(r jobwire.Request) (page jobwire.Page) {
	ended := slices.DeleteFunc(slices.Clone(q.jobs), func(j *job) bool { return j.Ended == 0 })
	slices.SortStableFunc(ended, func(a, b *job) int { return cmp.Compare(a.Ended, b.Ended) })
	slices.Reverse(ended)
	for _, j := range slices.Concat(q.inState(jobwire.Running), q.inState(jobwire.Queued), ended) {
		if j.fits(r) {
			page.Jobs = append(page.Jobs, j.Job)
		}
	}
	if r.Prefix != "" {
		slices.SortFunc(page.Jobs, func(a, b jobwire.Job) int { return cmp.Compare(a.ID, b.ID) })
	}
	return page
}

func (j *job) fits(r jobwire.Request) bool {
	at := cmp.Or(j.Ended, j.Due)
	isInTime := at >= r.Since && (r.Until == 0 || at < r.Until)
	return isInTime && r.Caller == "" && strings.HasPrefix(j.ID, r.Prefix) &&
		cmp.Or(r.State, j.State) == j.State && cmp.Or(r.Session, j.Session) == j.Session && cmp.Or(r.Tool, j.Tool) == j.Tool
}

func (q *Queue) changeAll(r jobwire.Request) (count jobwire.Count, _ error) {
	if err := r.CheckFilter(); err != nil {
		return count, err
	}
	for _, j := range q.jobs {
		switch {
		case !j.fits(r):
		case r.Op == jobwire.CancelAll && j.Ended == 0:
			j.cancel()
			count.Jobs++
		case r.Op == jobwire.RetryAll && j.State == cmp.Or(r.State, jobwire.Failed) && j.retry() == nil:
			count.Jobs++
		}
	}
	return count, nil
}
