package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// trialTime is how long a worker on trial must stay alive. It gets no call, so only its own code can end it.
const trialTime = 2 * time.Second

// poolTrial tries a pool's new code in workers that belong to no pool.
type poolTrial struct {
	launcher    driver.Launcher
	spec        driver.Spec
	checkpoints *durability.Trial

	worker   driver.Worker // nil: none runs
	tools    []driver.Tool
	tried    int // checkpoints
	failures []loadFailure
}

// loadFailure is one cause for which checkpoints weren't loaded.
type loadFailure struct {
	cause    string
	sessions []driver.SessionID
	isOfCode bool // false: the store couldn't give the checkpoints to any code
}

// tryPool runs the trial of a pool, without devices if the old workers have them all.
func tryPool(ctx context.Context, launcher driver.Launcher, p pool.Config, checkpoints *durability.Trial) (t *poolTrial, lacksGPU bool, err error) {
	spec := driver.Spec{Pool: p.Name, Command: p.Command, Settings: p.Settings, Timeout: p.StartTimeout}
	t = &poolTrial{launcher: launcher, spec: spec, checkpoints: checkpoints}
	err = t.run(ctx)
	_, lacksGPU = errors.AsType[adaptercode.ShortageError](err)
	if lacksGPU {
		t.spec, t.tried, t.failures = adaptercode.WithoutDevices(spec), 0, nil
		err = t.run(ctx)
	}
	return t, lacksGPU, err
}

// run fails if a worker doesn't start. It leaves no worker.
func (t *poolTrial) run(ctx context.Context) (err error) {
	defer func() { err = cmp.Or(err, t.stop(ctx), ctx.Err()) }()
	if err := t.start(ctx); err != nil {
		return err
	}
	t.tools = t.worker.Description().Tools
	select {
	case <-t.worker.Done():
		return t.worker.Err()
	case <-time.After(trialTime):
	case <-ctx.Done():
		return ctx.Err()
	}
	for id := range t.checkpoints.Sessions() {
		t.tried++
		if err := t.load(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// start does nothing while a worker runs.
func (t *poolTrial) start(ctx context.Context) (err error) {
	if t.worker == nil {
		t.worker, err = t.launcher.Launch(ctx, adaptercode.TrialSpec(t.spec), t.checkpoints)
	}
	return err
}

// stop ends with SIGKILL. An upgrade that left the worker half stopped would wait for it for ever.
func (t *poolTrial) stop(ctx context.Context) error {
	w := t.worker
	if w == nil {
		return nil
	}
	t.worker = nil
	return w.Stop(context.WithoutCancel(ctx))
}

// load tries one checkpoint, and notes a failure. It keeps the worker only if that is sound, and may see another session.
func (t *poolTrial) load(ctx context.Context, id driver.SessionID) error {
	if err := t.start(ctx); err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, t.spec.Timeout)
	defer cancel()
	isOfCode, err := t.checkpoints.Load(bounded, t.worker, id)
	if err != nil {
		t.noteFailure(id, errdefs.Of(err), isOfCode)
	}
	isSound := err == nil || errdefs.Of(err).Exception != nil
	if isSound && !t.spec.Settings.PerSession {
		return nil
	}
	return t.stop(ctx)
}

func (t *poolTrial) noteFailure(id driver.SessionID, e *errdefs.Error, isOfCode bool) {
	cause := e.Message
	switch {
	case e.Reason == errdefs.Deadline:
		cause = fmt.Sprintf("the load takes longer than start_timeout (%s)", t.spec.Timeout)
	case e.Reason == errdefs.ToolNotFound:
		cause = "its SDK keeps no memory of sessions"
	case e.Exception != nil:
		cause = e.Exception.Type + ": " + e.Exception.Message
	}
	i := slices.IndexFunc(t.failures, func(f loadFailure) bool { return f.cause == cause })
	if i < 0 {
		i = len(t.failures)
		t.failures = append(t.failures, loadFailure{cause: cause, isOfCode: isOfCode})
	}
	t.failures[i].sessions = append(t.failures[i].sessions, id)
}

// warnings has a sentence for each failure. The session comes last, since a long warning loses its end.
func (t *poolTrial) warnings() (all []string) {
	for _, f := range t.failures {
		format := "the new code of pool %s can't load the memory of sessions, whose calls would fail: %s (%d of %d checkpoints, first in session %q)"
		if !f.isOfCode {
			format = "checkpoints of pool %s weren't tried: %s (%d of %d, first in session %q)"
		}
		all = append(all, fmt.Sprintf(format, t.spec.Pool, f.cause, len(f.sessions), t.tried, f.sessions[0]))
	}
	return all
}

// refusal is the error of a version that protects sessions; nil: no load has failed by the new code.
func (t *poolTrial) refusal() error {
	if !slices.ContainsFunc(t.failures, func(f loadFailure) bool { return f.isOfCode }) {
		return nil
	}
	e := errdefs.New(errdefs.StartFailed, "%s", strings.Join(t.warnings(), "; "))
	e.Hint = "convert the memory in on_memory_migrate (`snakepit manual sessions`), close those sessions, or pass --protect-sessions=false"
	return e
}
