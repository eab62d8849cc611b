package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// allowAnswerDuringBody keeps HTTP/1 from dropping the rest of the body at the first write. The connection
// isn't used again, since the tool may end before the body does.
func (c *toolCall) allowAnswerDuringBody() {
	if c.r.ProtoMajor == 1 {
		_ = http.NewResponseController(c.w).EnableFullDuplex() // net/http's own writer has it
		c.w.Header().Set("Connection", "close")
	}
}

// runWithChunks is Run for a call whose body is the tool's stream. If the body turns out to be damaged or
// cut off, the call is cancelled, so the tool never sees the stream end.
func (c *toolCall) runWithChunks(ctx context.Context, r driver.Request, each func(driver.Message) error) (err error) {
	p := access.Of(ctx)
	defer func() { err = p.Redact(ctx, err) }()
	call, err := c.open(ctx, r)
	if err != nil {
		return err
	}
	var sending errgroup.Group
	sending.Go(func() error { return c.sendChunks(ctx, call) })
	err = calls.ReadEach(ctx, call, each)
	call.Close()
	c.body.Abandon()
	if failure := sending.Wait(); failure != nil && errdefs.ReasonOf(err) == errdefs.Cancelled {
		return afterStart(failure)
	}
	return err
}

func (c *toolCall) sendChunks(ctx context.Context, call *host.Call) error {
	for {
		chunk, err := c.upload.Chunks()
		if errors.Is(err, io.EOF) {
			_ = call.CloseSend() // fails only when the call has ended
			return nil
		}
		if err == nil {
			err = call.Send(ctx, chunk)
			if err != nil && errdefs.ReasonOf(err) != errdefs.PayloadTooLarge {
				return nil // the call has ended, and its reader learns why
			}
		}
		if err != nil {
			call.Close()
			return err
		}
	}
}

// afterStart marks the refusal of a body whose first chunks the tool may have read. The status stays.
func afterStart(refusal error) error {
	e := withStatus(refusal, web.ProblemOf(refusal).Status)
	e.MayHaveRun = true
	e.Message += "; the tool was cancelled"
	return e
}
