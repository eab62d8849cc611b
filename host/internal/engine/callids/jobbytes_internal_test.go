package callids

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestWaitingJobsAreBoundedInBytesByCallerAndInAll(t *testing.T) {
	mebibyte := make([]byte, 1<<20)
	job := func(caller string, mebibytes int) driver.Request {
		r := driver.Request{Caller: caller}
		for range mebibytes {
			r.MorePayload = append(r.MorePayload, mebibyte)
		}
		return r
	}
	var b jobBytes
	for i, step := range []struct {
		caller    string
		mebibytes int
		fits      bool
	}{
		{"ann", 60, true},
		{"ann", 4, true},
		{"ann", 1, false},
		{"bob", 100, true},
		{"bob", 1, false},
		{"cy", 28, true},
		{"cy", 1, false},
		{"dee", 64, true},
		{"eve", 1, false},
	} {
		err := b.take(job(step.caller, step.mebibytes))
		if (err == nil) != step.fits || (err != nil && errdefs.ReasonOf(err) != errdefs.RateLimited) {
			t.Errorf("step %d, %+v: %v", i, step, err)
		}
	}
	b.giveBack(job("bob", 100))
	if err := b.take(job("eve", 100)); err != nil {
		t.Errorf("after a job has begun: %v", err)
	}
}

func TestJobHoldsItsArgumentsOnce(t *testing.T) {
	r := driver.Request{Job: driver.JobStart, Payload: []byte("large")}
	if &ownCopy(r).Payload[0] != &r.Payload[0] {
		t.Error("the arguments were copied")
	}
}
