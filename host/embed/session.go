package embed

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
)

// CloseSession ends a session once its calls have ended, and lets its worker forget it. It
// returns no error for a session that doesn't exist. It blocks for at most queue_timeout.
//
// A host tool that one of the session's own calls has called can close the session too:
// then CloseSession returns at once, and the session ends after that call.
func (h *Host) CloseSession(ctx context.Context, id string) error {
	if err := h.refuseEnded(); err != nil {
		return err
	}
	return h.engine.CloseSession(ctx, driver.SessionID(id))
}

// CloseIdleSession ends a session that has had no call for the time idle, and reports whether it has ended. No call
// gets in between the check and the end. It blocks as CloseSession does.
func (h *Host) CloseIdleSession(ctx context.Context, id string, idle time.Duration) (hasEnded bool, _ error) {
	if err := h.refuseEnded(); err != nil {
		return false, err
	}
	return h.engine.CloseIdleSession(ctx, driver.SessionID(id), idle)
}

// TerminateSession ends a session and cancels its calls, those that wait and those that
// run. It returns when they have stopped. A worker whose tool doesn't stop is replaced. If
// ctx ends first, the session ends all the same.
func (h *Host) TerminateSession(ctx context.Context, id string) error {
	if err := h.refuseEnded(); err != nil {
		return err
	}
	return h.engine.TerminateSession(ctx, driver.SessionID(id))
}

// CopySession opens the session to as a copy of the session from, as snakepit.CopySession says.
func (h *Host) CopySession(ctx context.Context, from, to string) error {
	return h.caller.CopySession(ctx, from, to)
}
