package calls_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func crash() error { return &errdefs.Error{Reason: errdefs.HostUnreachable, MayHaveRun: true} }

func ofAsking(reason errdefs.Reason, horizon time.Duration) error {
	return &errdefs.Error{Reason: reason, Horizon: horizon, Where: errdefs.Where{Tool: driver.Result}}
}

func TestOnlyTheLossOfAHostSendsACallOn(t *testing.T) {
	const unreachable = errdefs.HostUnreachable
	for name, c := range map[string]struct {
		setback  calls.Setback
		want     calls.Step
		hasBegun bool
	}{
		"a crash":                {calls.Setback{Err: crash()}, calls.SendLater, true},
		"a checkpoint in doubt":  {calls.Setback{Err: &errdefs.Error{Reason: errdefs.SessionMoved, Ran: true, MayHaveRun: true}}, calls.SendLater, true},
		"a loss with a pause":    {calls.Setback{Err: &errdefs.Error{Reason: unreachable, RetryAfter: time.Second, MayHaveRun: true}}, calls.SendLater, true},
		"a host that leaves":     {calls.Setback{Err: &errdefs.Error{Reason: unreachable, RetryAfter: time.Millisecond}}, calls.SendLater, false},
		"a host that has left":   {calls.Setback{Err: driver.Draining(), HostHasLeft: true}, calls.SendLater, false},
		"a host that stops":      {calls.Setback{Err: driver.Draining()}, calls.GiveUp, false},
		"no host from the start": {calls.Setback{Err: &errdefs.Error{Reason: unreachable}, MayReconnect: true, Wait: time.Hour}, calls.GiveUp, false},
		"a tool's own error":     {calls.Setback{Err: &errdefs.Error{Reason: unreachable, RetryAfter: time.Millisecond, Ran: true}}, calls.GiveUp, false},
		"a refusal with a pause": {calls.Setback{Err: &errdefs.Error{Reason: unreachable, RetryAfter: time.Second}}, calls.GiveUp, false},
	} {
		var r calls.Resumer
		if got := r.Next(c.setback); got != c.want || r.MayHaveBegun() != c.hasBegun {
			t.Errorf("%s: step %d, may have begun: %t", name, got, r.MayHaveBegun())
		}
	}
}

func TestLostCallRunsAgainOnlyWithAProofThatItNeverBegan(t *testing.T) {
	for name, c := range map[string]struct {
		setback calls.Setback
		want    calls.Step
	}{
		"a proof":                 {calls.Setback{Err: ofAsking(errdefs.CallNotFound, time.Minute)}, calls.SendNow},
		"a proof for later calls": {calls.Setback{Err: ofAsking(errdefs.CallNotFound, time.Second)}, calls.GiveUp},
		"a proof after a chunk":   {calls.Setback{Err: ofAsking(errdefs.CallNotFound, time.Minute), HasChunks: true}, calls.GiveUp},
		"no majority":             {calls.Setback{Err: ofAsking(errdefs.NoQuorum, 0), Wait: time.Minute}, calls.SendLater},
		"no majority for long":    {calls.Setback{Err: ofAsking(errdefs.NoQuorum, 0), Wait: time.Second}, calls.GiveUp},
		"the call's own end":      {calls.Setback{Err: crash(), Wait: time.Minute}, calls.GiveUp},
		"another crash":           {calls.Setback{Err: crash(), MayReconnect: true}, calls.SendLater},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := calls.Resumer{Sent: time.Now()}
			r.Next(calls.Setback{Err: crash()})
			time.Sleep(2 * time.Second)
			if got := r.Next(c.setback); got != c.want || r.MayHaveBegun() == (got == calls.SendNow) {
				t.Errorf("%s: step %d, may have begun: %t", name, got, r.MayHaveBegun())
			}
		})
	}
}

func TestFailedAskingSaysThatTheCallMayHaveRun(t *testing.T) {
	var r calls.Resumer
	lost, late := crash(), ofAsking(errdefs.Deadline, 0)
	r.Next(calls.Setback{Err: lost})
	if err := r.Failure(late); !errors.Is(err, lost) {
		t.Errorf("a reason that isn't told: %v", err)
	}
	if err := r.Failure(late, errdefs.Deadline); errdefs.ReasonOf(err) != errdefs.Deadline || !errdefs.MayHaveRun(err) {
		t.Errorf("a reason that is told: %v", err)
	}
}
