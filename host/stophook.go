package host

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The stop hook ends a session's resources while the host can still store what they write. It isn't
// the close hook: adapters rely on a save before a close with moved, and a stop saves nothing.
const (
	stopHook       = "snakepit.session.stop"
	capableStop    = "session_stop"
	capableWrites  = "session_end_writes" // the close hook must run before the session goes on elsewhere
	minStopHookRun = 5 * time.Second      // what the stop hooks have when calls have used up ShutdownTimeout
)

// runStopHooks runs the stop hooks of the sessions whose homes are about to end with their pool or host.
func (h *Host) runStopHooks(ctx context.Context, workers []pool.WorkerStatus, timeLeft time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, max(timeLeft, minStopHookRun))
	defer cancel()
	var homes sync.WaitGroup
	for _, w := range workers {
		if p, m := h.worker(w.ID); m != nil && isCapable(m, capableStop) {
			homes.Go(func() { h.runStopHooksOn(ctx, p, m) })
		}
	}
	homes.Wait()
}

func isCapable(m *pool.Member, capability string) bool {
	worker := m.Worker()
	return worker != nil && slices.Contains(worker.Description().Capabilities, capability)
}

func (h *Host) runStopHooksOn(ctx context.Context, p *pool.Pool, m *pool.Member) {
	for _, s := range h.sessions.AtHome(m) {
		if h.sessions.Owns(s.State().Record) != nil || !takeUnlessBusy(ctx, s) {
			continue // the session can't be written here, or its call is about to be cut short
		}
		h.runStopHook(ctx, p, m, s)
		s.PassUnused()
		if ctx.Err() != nil {
			return
		}
	}
}

// takeUnlessBusy takes the turn of a session that runs no call. It waits for a checkpoint that has the turn.
func takeUnlessBusy(ctx context.Context, s *sessions.Entry) bool {
	const checkpointWait = 2 * time.Second
	if isFree := s.TakeIfFree(); isFree || !s.UsesMemory() || s.Busy() {
		return isFree
	}
	ctx, cancel := context.WithTimeout(ctx, checkpointWait)
	defer cancel()
	return s.TakeFirst(ctx) == nil
}

// runStopHook ends the resources of a session whose turn the caller has alone, and logs a failure.
func (h *Host) runStopHook(ctx context.Context, p *pool.Pool, home *pool.Member, s *sessions.Entry) {
	record := s.State().Record
	run := hookRun{Hook: stopHookOf(record), pool: p, home: home, session: s, isLast: h.isOutdated(p.Name())}
	a, err := h.beginHook(ctx, run)
	switch {
	case err == nil:
		h.memory.BeginLastHook(s)
		err = h.awaitHook(ctx, a, run)
		h.noteFailedHook(s, err)
	case errdefs.ReasonOf(err) == errdefs.WorkerCrashed || sessions.HasEnded(home): // A live one knows which resources haven't ended.
		h.memory.NoteMissedHook(s)
	}
	h.logNotTold(&sessions.CloseNotice{Session: record.ID, Home: home}, err)
}

func stopHookOf(record driver.Session) sessions.Hook {
	return sessions.Hook{Name: stopHook, Session: record.ID, Epoch: record.Epoch, Local: record.Local()}
}
