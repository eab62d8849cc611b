package cli

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The exit codes.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

func exitCode(err error) int {
	var usage *output.UsageError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &usage):
		return exitUsage
	default:
		return exitFailed
	}
}

// asCancelled turns an error that only says that ctx has ended into an error with the reason cancelled
// and a message for people. Other errors stay as they are.
func asCancelled(ctx context.Context, err error) error {
	if err == nil || ctx.Err() == nil || !errors.Is(err, context.Canceled) {
		return err
	}
	e := *errdefs.Of(err)
	e.Reason = errdefs.Cancelled
	e.Message = "the command was cancelled by a signal"
	return &e
}
