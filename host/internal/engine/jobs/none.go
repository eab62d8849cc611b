package jobs

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// None is the [Stored] of an engine that runs without a layer of stored jobs, as in tests.
type None struct{}

func errNone() error { return errdefs.New(errdefs.Unimplemented, "this host stores no jobs") }

// Serve implements [Stored].
func (None) Serve(context.Context, driver.Request) ([]byte, error) { return nil, errNone() }

// ServeWorker implements [Stored].
func (None) ServeWorker(context.Context, string, string, driver.Invocation) ([]byte, error) {
	return nil, errNone()
}

// Find implements [Stored].
func (None) Find(context.Context, driver.Request) (Reader, error) {
	return nil, errdefs.New(errdefs.CallNotFound, "this host stores no jobs")
}

// TakeSlot implements [Stored].
func (None) TakeSlot(context.Context, string, string, bool) (free func(), err error) {
	return func() {}, nil
}

// Running implements [Stored].
func (None) Running() int { return 0 }

// HasDueJob implements [Stored].
func (None) HasDueJob(context.Context, driver.SessionID) bool { return false }

// MayHaveJob implements [Stored].
func (None) MayHaveJob(context.Context, driver.SessionID) bool { return false }

// EndSession implements [Stored].
func (None) EndSession(context.Context, driver.SessionID) {}
