package sqlstore_test

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func onlyEndedJobsAreDeleted(r *rig) {
	for _, id := range []string{"m-done", "other"} {
		r.submit(id, jobwire.Submission{})
		r.next(id).succeed("R")
		r.await(id, jobwire.Done)
	}
	r.submit("m-failed", jobwire.Submission{})
	r.next("m-failed").fail()
	r.await("m-failed", jobwire.Failed)
	r.submit("m-later", jobwire.Submission{After: time.Hour.Microseconds()})

	if n, err := r.DeleteAll(r.t.Context(), jobstore.Filter{Prefix: "m-"}); n != 2 || err != nil {
		r.t.Errorf("%d are deleted, %v", n, err)
	}
	r.wantListed(jobstore.Filter{}, "m-later other")
	_, err := r.Delete(r.t.Context(), "m-later")
	r.wantReason(err, errdefs.Conflict)
	_, err = r.Delete(r.t.Context(), "m-done")
	r.wantReason(err, errdefs.CallNotFound)
	if was, err := r.Delete(r.t.Context(), "other"); was.State != jobwire.Done || err != nil {
		r.t.Errorf("%+v is deleted, %v", was, err)
	}
	r.wantListed(jobstore.Filter{}, "m-later")
}

func neededJobIsDeletedOnlyWithItsNeeder(r *rig) {
	r.submit("m-part", jobwire.Submission{})
	r.submit("m-sum", jobwire.Submission{Needs: []string{"m-part"}})
	r.next("m-part").succeed("P")
	sum := r.next("m-sum")
	_, err := r.DeleteAll(r.t.Context(), jobstore.Filter{Prefix: "m-"})
	r.wantReason(err, errdefs.Conflict)

	sum.fail()
	r.await("m-sum", jobwire.Failed)
	_, err = r.Delete(r.t.Context(), "m-part")
	r.wantReason(err, errdefs.Conflict)
	if n, err := r.DeleteAll(r.t.Context(), jobstore.Filter{Prefix: "m-"}); n != 2 || err != nil {
		r.t.Errorf("%d are deleted, %v", n, err)
	}
}
