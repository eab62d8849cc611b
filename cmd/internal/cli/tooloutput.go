package cli

import (
	"errors"
	"io"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// toolOutput gets what tools print and log.
type toolOutput interface {
	io.Writer
	// End ends a last line that has no end.
	End()
}

// toolOutput shows what tools print on stderr: as it comes, or as lines of JSON. Log records are
// shown the same way, unless a level was asked for: then logger gets them.
func (p *program) toolOutput(logger hclog.Logger, leveled bool) toolOutput {
	switch {
	case p.json() && leveled:
		return output.NewToolLog(logger)
	case p.json():
		return output.NewToolLog(p.logger("trace")) // Python decides what is logged
	case leveled:
		return output.NewToolOutput(p.stderr, logger)
	}
	return output.NewToolOutput(p.stderr, nil)
}

// endPrinted ends the last line of what tools have printed.
func (p *program) endPrinted() {
	if p.printed != nil {
		p.printed.End()
	}
}

// withoutPrinted removes the worker's last lines from an error, if they have already been shown.
func (p *program) withoutPrinted(err error) error {
	var e *errdefs.Error
	if p.printed == nil || p.json() || !errors.As(err, &e) || e.Exit == nil {
		return err
	}
	exit := *e.Exit
	exit.Stderr = nil
	own := *e
	own.Exit = &exit
	return &own
}

// closedOnce is a host that may be closed before its command ends.
type closedOnce struct {
	backend.Host

	closed bool
	err    error
}

func (h *closedOnce) Close() error {
	if !h.closed {
		h.err = h.Host.Close()
		h.closed = true
	}
	return h.err
}
