package storedjobs_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/testissuer"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestJobsThatCrashTheirWorkersLockNoCallerOut(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1", "breaker_threshold=2").start()
	for _, id := range []string{"first", "second", "third"} {
		job := r.submit(r, "crash", nil, snakepit.Plan{}, snakepit.CallID(id))
		r.wantError(job.Result(t.Context(), nil), errdefs.WorkerCrashed, "")
	}
	r.must(r.Call(t.Context(), "who", nil, nil))
	r.wantText(r.submit(r, "add", args{"item": "a"}, snakepit.Plan{}, snakepit.Session("s")), "a")
	if warnings := strings.Join(r.Warnings(), " "); !strings.Contains(warnings, `tool crash in pool default are slowed down, since 3 in a row have crashed their workers; the latest was "third"`) {
		t.Errorf("the warnings are %s", warnings)
	}
}

func TestJobWaitsWhileItsToolIsMissing(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1")
	without := slices.Clone(r.cfg.Set)
	with := append(slices.Clone(without), "env.WITH_BATCH=1")
	r.cfg.Set = with
	r.start()
	r.must(r.Call(t.Context(), jobwire.Tool, jobwire.Request{Op: jobwire.Pause}, nil))
	r.submit(r, "embed", args{"text": "a"}, snakepit.Plan{}, snakepit.CallID("a"))
	r.must(r.Close())

	r.cfg.Set = without
	r.start()
	r.must(r.Call(t.Context(), jobwire.Tool, jobwire.Request{Op: jobwire.Resume}, nil))
	r.until("the job shows why it waits", func() bool {
		var job jobwire.Job
		r.must(r.Call(t.Context(), jobwire.Tool, jobwire.Request{Op: jobwire.Get, ID: "a"}, &job))
		return job.State == jobwire.Queued && job.Attempt == 0 && job.Error != nil && job.Error.Reason == "tool_not_found"
	})
	if again := r.submit(r, "embed", args{"text": "a"}, snakepit.Plan{}, snakepit.CallID("a")); again.Err == nil {
		t.Errorf("a repeated submission finds %+v", again)
	}
	r.must(r.Close())

	r.cfg.Set = with
	job, err := snakepit.FindJob(t.Context(), r.start(), "a")
	r.must(err)
	r.wantText(job, "a")
}

func TestJobOfAJWTFailsOnceItsIssuerIsGone(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	r := newRig(t, "pool_size=1")
	without := slices.Clone(r.cfg.Set)
	r.cfg.Set = slices.Concat(without, issuer.Knobs(), []string{"http_listen=0"})
	r.start()
	ann := r.dial(strings.TrimPrefix(r.URL(), "http://"), client.WithToken(issuer.JWT("ann", nil)))
	r.wantText(r.submit(ann, "who", nil, snakepit.Plan{Every: time.Second}), "ann")
	r.must(r.Close())

	r.cfg.Set = without
	r.start()
	r.until("the job has failed", func() bool {
		var page jobwire.Page
		r.must(r.Call(t.Context(), jobwire.Tool, jobwire.Request{Op: jobwire.List, State: jobwire.Failed}, &page))
		return len(page.Jobs) == 1 && strings.Contains(page.Jobs[0].Error.Message, "the issuer of its JWT")
	})
}
