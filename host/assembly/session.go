package assembly

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// CloseSession is embed.Host.CloseSession, which has its description.
func (h *Host) CloseSession(ctx context.Context, id string) error {
	if err := h.refuseEnded(); err != nil {
		return err
	}
	return h.engine.CloseSession(ctx, driver.SessionID(id))
}

// CloseIdleSession is embed.Host.CloseIdleSession, which has its description.
func (h *Host) CloseIdleSession(ctx context.Context, id string, idle time.Duration) (hasEnded bool, _ error) {
	if err := h.refuseEnded(); err != nil {
		return false, err
	}
	return h.engine.CloseIdleSession(ctx, driver.SessionID(id), idle)
}

// TerminateSession is embed.Host.TerminateSession, which has its description.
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

// MoveSessionToPool is embed.Host.MoveSessionToPool, which has its description.
func (h *Host) MoveSessionToPool(ctx context.Context, id, pool string) (from string, err error) {
	if err := h.refuseEnded(); err != nil {
		return "", err
	}
	return h.engine.MoveSessionToPool(ctx, driver.SessionID(id), pool)
}

// AcceptSessionLoss lets a session go on that has lost its save hook's result, and reports whether it had such a loss.
func (h *Host) AcceptSessionLoss(ctx context.Context, id string) (hadLoss bool, err error) {
	if err := h.refuseEnded(); err != nil {
		return false, err
	}
	return h.engine.AcceptSessionLoss(ctx, driver.SessionID(id))
}
