package client

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestLostCallWaitsWhileANodeCannotReachItsOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &callRequest{client: &Client{offers: &offers{}}, tool: "work", resumable: true}
		r.client.ids.wait = 30 * time.Second
		lost := errdefs.New(errdefs.HostUnreachable, "EOF")
		lost.MayHaveRun = true
		if err := r.resume(t.Context(), lost); err != nil {
			t.Fatal(err)
		}
		own := errdefs.New(errdefs.HostUnreachable, "the call's own end").At(errdefs.Where{Tool: "work"})
		if err := r.resume(t.Context(), own); !errors.Is(err, own) {
			t.Errorf("after the call's own error: %v", err)
		}
		refusal := errdefs.New(errdefs.HostUnreachable, "the owner is away").At(errdefs.Where{Node: "n0", Tool: snakepit.ResultTool})
		began := time.Now()
		var err error
		for err == nil {
			err = r.resume(t.Context(), refusal)
		}
		if waited := time.Since(began); !errors.Is(err, lost) || waited.Round(time.Second) != r.client.ids.wait {
			t.Errorf("after %s: %v", waited, err)
		}
	})
}

func TestARefusalThatNamesSecondsIsNoLossOfTheCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &callRequest{client: &Client{offers: &offers{}}, tool: "work", resumable: true}
		r.client.ids.wait = 30 * time.Second
		refusal := errdefs.New(errdefs.HostUnreachable, "the issuer is away")
		refusal.RetryAfter = time.Second
		err := r.resume(t.Context(), fromStatus(wasSent, errdefs.ToStatus(refusal)))
		if errdefs.ReasonOf(err) != errdefs.HostUnreachable || errdefs.MayHaveRun(err) || r.Losses > 0 {
			t.Errorf("after %d losses: %v", r.Losses, err)
		}
	})
}
