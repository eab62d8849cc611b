//go:build unix

package sqlstore_test

import (
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

func (r *rig) wantTotal(filter jobstore.Filter, most int, want jobwire.Total) {
	r.t.Helper()
	if got, err := r.Total(r.t.Context(), filter, most); err != nil || got != want {
		r.t.Errorf("%+v, up to %d: got %+v, %v, want %+v", filter, most, got, err, want)
	}
}

func totalAgreesWithTheList(r *rig) {
	r.submit("a-failed", jobwire.Submission{Tool: "rare"})
	r.next("a-failed").fail()
	r.await("a-failed", jobwire.Failed)
	r.submit("blocked", jobwire.Submission{Needs: []string{"a-failed"}})
	var last jobwire.Job
	for i := range 6 {
		job := newJob(fmt.Sprint("a-", i), jobwire.Submission{Tool: "often", Session: fmt.Sprint("s", i%2), After: int64(i+1) * time.Hour.Microseconds()})
		job.Owner = fmt.Sprint("o", i%3)
		var err error
		if last, err = r.Submit(r.t.Context(), job); err != nil {
			r.t.Fatal(err)
		}
	}
	for _, filter := range []jobstore.Filter{
		{},
		{State: jobwire.Queued},
		{State: jobwire.Done},
		{Tool: "often"},
		{Tool: "\x00"},
		{Session: "s1"},
		{Owner: "o2"},
		{Prefix: "a-"},
		{Since: last.Due},
		{Until: last.Due},
		{Prefix: "a-", State: jobwire.Failed},
		{Prefix: "a", Tool: "often", Session: "s1", Owner: "o2", Since: 1},
	} {
		r.wantTotal(filter, 8, jobwire.Total{Jobs: len(r.listed(filter))})
	}
	r.wantTotal(jobstore.Filter{}, 7, jobwire.Total{Jobs: 7, IsLowerBound: true})
	r.wantTotal(jobstore.Filter{Prefix: "a-", Tool: "rare"}, 2, jobwire.Total{Jobs: 1})
	r.wantTotal(jobstore.Filter{Prefix: "a-", State: jobwire.Failed}, 2, jobwire.Total{Jobs: 1})
	r.wantTotal(jobstore.Filter{Session: "s1", Tool: "often", Prefix: "a-", Owner: "o2"}, 1, jobwire.Total{Jobs: 1, IsLowerBound: true})
}
