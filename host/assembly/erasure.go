package assembly

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly/internal/erasure"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/crashes"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// erasureWait bounds an erasure whose context has no deadline.
const erasureWait = 5 * time.Minute

// erasureSteps lists the places in a node's data directory and memory that can hold a session's bytes. Whatever stores more of
// them needs a row here. The eraser itself sees to the registry.
func (h *Host) erasureSteps() []erasure.Step {
	return []erasure.Step{
		{Place: "the kept results", Erase: func(_ context.Context, sessions []string) error { return h.engine.EraseResults(sessions) }},
		{Place: "the MCP tasks", Erase: h.eraseMCPTasks},
		{Place: "the crash reports", Erase: func(_ context.Context, sessions []string) error {
			return crashes.Erase(h.dirs.InData(crashes.Folder), sessions)
		}},
		{Place: "the records of calls", Erase: func(ctx context.Context, sessions []string) error { return h.callLog.Erase(ctx, sessions) }},
		{Place: "the checkpoints", Erase: func(ctx context.Context, _ []string) error { return h.memory.store.Purge(ctx) }},
		{Place: "the stored jobs", Erase: func(ctx context.Context, _ []string) error { return h.jobs.Scrub(ctx) }},
		{Place: "files that were set aside", Erase: func(context.Context, []string) error { return refuseSetAside(h.dirs.SetAside()) }},
	}
}

func (h *Host) eraseMCPTasks(_ context.Context, sessions []string) error {
	if erase := h.http.eraseMCP.Load(); erase != nil {
		(*erase)(sessions)
	}
	return nil
}

// refuseSetAside leaves the files to the operator, since they may be the only copy of other sessions' data.
func refuseSetAside(paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	return fmt.Errorf("delete %s from its data directory", strings.Join(paths, ", "))
}

func (h *Host) newEraser() *erasure.Eraser {
	cfg := erasure.Config{Node: h.set.host.Node, Steps: h.erasureSteps(), Log: h.logger}
	if h.registry != nil {
		cfg.Registry = h.registry
	}
	return erasure.New(cfg)
}

// followErasures does this node's part of all erasures, until ctx ends.
func (h *Host) followErasures(ctx context.Context) {
	if h.registry == nil {
		return
	}
	select {
	case <-h.registry.Ready():
		h.eraser.Run(ctx)
	case <-ctx.Done():
	}
}

// EraseSessions is embed.Host.EraseSessions, which has its description.
func (h *Host) EraseSessions(ctx context.Context, ids ...string) (away []string, _ error) {
	if err := h.refuseErasure(); err != nil {
		return nil, err
	}
	sessions, err := h.engine.SessionsToErase(ctx, ids)
	if err != nil {
		return nil, err
	}
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, erasureWait)
		defer cancel()
	}
	err = erasure.Each(ctx, sessions, func(ctx context.Context, id string) error {
		return notErased(id, h.endForGood(ctx, driver.SessionID(id)))
	})
	if err != nil {
		return nil, err
	}
	return h.eraser.Erase(ctx, access.Of(ctx).Prefix(), sessions)
}

func (h *Host) refuseErasure() error {
	if h.registry == nil || h.registry.Level() >= replicated.FormRules {
		return h.refuseEnded()
	}
	e := errdefs.New(errdefs.VersionMismatch, "not all nodes can erase sessions yet; nothing was closed")
	e.Hint = "upgrade or remove each node that `snakepit cluster status` lists with an earlier version"
	return e
}

// endForGood closes a session, and deletes what all nodes share of it: its jobs, and its traces in the registry.
func (h *Host) endForGood(ctx context.Context, id driver.SessionID) error {
	if err := h.engine.CloseSession(ctx, id); err != nil {
		return err
	}
	if err := h.jobs.EraseSession(ctx, string(id)); err != nil {
		return err
	}
	// A job that was just starting may have opened the session again.
	if err := h.engine.CloseSession(ctx, id); err != nil || h.registry == nil {
		return err
	}
	return h.registry.EraseSession(ctx, id)
}

func notErased(id string, err error) error {
	if err == nil {
		return nil
	}
	cause := errdefs.Of(err)
	const format = "the erasure has stopped at session %q, and must be repeated; some sessions may be closed: %v"
	e := errdefs.New(cause.Reason, format, names.Cut(id), errdefs.MessageOf(err)).Because(err)
	e.MayHaveRun, e.Hint, e.RetryAfter = true, cause.Hint, cause.RetryAfter
	return e
}
