package inprocess

import (
	"context"
	"errors"
	"iter"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/input"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Caller calls the tools of an engine in this process. It has the methods of
// snakepit.Caller, except Close: the engine's owner ends it.
type Caller struct {
	Engine *host.Host
	// Refuse says why nothing can be asked of the engine any more; nil: that's up to the
	// engine.
	Refuse func() error
	// Jobs takes the calls that may concern stored jobs, for an engine without them; nil: the engine does.
	Jobs func(ctx context.Context, tool string, in, out any, opts ...snakepit.CallOption) error

	offers offers
}

func (h *Caller) refused() error {
	if h.Refuse == nil {
		return nil
	}
	return h.Refuse()
}

// CopySession implements snakepit.SessionCopier.
func (h *Caller) CopySession(ctx context.Context, from, to string) error {
	if err := h.refused(); err != nil {
		return err
	}
	return h.Engine.CopySession(ctx, driver.SessionID(from), driver.SessionID(to))
}

// Call implements the method of snakepit.Caller.
func (h *Caller) Call(ctx context.Context, tool string, in, out any, opts ...snakepit.CallOption) error {
	if h.Jobs != nil && (tool == jobwire.Tool || tool == snakepit.ResultTool) {
		return h.Jobs(ctx, tool, in, out, opts...)
	}
	o := snakepit.Apply(opts)
	o.Input = input.Within(ctx, o.Input)
	ctx, cancel := bound(ctx, o)
	defer cancel()
	r := calls.FromOptions(tool, o)
	r.InPlace = o.Loan != nil
	c, err := h.open(ctx, r, in, o)
	if err != nil {
		return err
	}
	defer c.close()
	m, err := calls.ReadResult(ctx, c.Call, c.report)
	if err != nil {
		return c.withInputError(err)
	}
	return decode(m, out, o.Loan, o.Rules)
}

// Stream implements the method of snakepit.Caller.
func (h *Caller) Stream(ctx context.Context, tool string, in any, opts ...snakepit.CallOption) iter.Seq2[snakepit.Chunk, error] {
	return func(yield func(snakepit.Chunk, error) bool) {
		o := snakepit.Apply(opts)
		o.Input = input.Within(ctx, o.Input)
		ctx, cancel := bound(ctx, o)
		defer cancel()
		r := calls.FromOptions(tool, o)
		r.Stream = true
		c, err := h.open(ctx, r, in, o)
		if err != nil {
			yield(snakepit.Chunk{}, err)
			return
		}
		defer c.close()
		c.each(ctx, o.Rules, yield)
	}
}

// Tools implements the method of snakepit.Caller.
func (h *Caller) Tools(context.Context) ([]snakepit.Tool, error) {
	if err := h.refused(); err != nil {
		return nil, err
	}
	var tools []snakepit.Tool
	for _, t := range h.Engine.Tools("") {
		tools = append(tools, snakepit.Tool{
			Name: t.Name, Pool: t.Pool, Description: t.Description, InputSchema: t.InputSchema, OutputSchema: t.OutputSchema, Types: t.Types,
			Stream: t.Stream, InputStream: t.InputStream, Idempotent: t.Idempotent, Timeout: t.Timeout,
		})
	}
	return tools, nil
}

func bound(ctx context.Context, o snakepit.CallOptions) (context.Context, context.CancelFunc) {
	if o.Timeout != 0 {
		return context.WithTimeout(ctx, o.Timeout)
	}
	return ctx, func() {} // close ends the call
}

// call is one call with its caller's options.
type call struct {
	*host.Call
	onProgress func(snakepit.Progress)

	// The fields below are nil unless the call has input.
	input    *input.Sender
	endInput context.CancelFunc
	inputErr chan error
}

// open starts the request r with the arguments in.
func (h *Caller) open(ctx context.Context, r driver.Request, in any, o snakepit.CallOptions) (*call, error) {
	if err := h.refused(); err != nil {
		return nil, err
	}
	args, more, err := snakepit.EncodeArgsInParts(in)
	if err != nil {
		return nil, err
	}
	r.Payload, r.MorePayload = args, more
	r.Awaited = true
	if r.Tool == jobwire.Tool || r.Tool == driver.Result { // The engine asks for a principal only about stored jobs.
		ctx = access.With(ctx, access.Trusted())
	}
	hc, err := h.Engine.Open(ctx, r)
	if err != nil {
		return nil, err
	}
	c := &call{Call: hc, onProgress: o.OnProgress}
	if o.Input != nil {
		c.startInput(ctx, o.Input)
	}
	return c, nil
}

// startInput sends the input to the tool until close.
func (c *call) startInput(ctx context.Context, chunks iter.Seq2[any, error]) {
	ctx, c.endInput = context.WithCancel(ctx)
	c.inputErr = make(chan error, 1)
	c.input = input.Start(input.Call{
		Send:      func(chunk any, err error) bool { return c.send(ctx, chunk, err) },
		CloseSend: func() { _ = c.CloseSend() }, // fails only when the call has ended
		Abort:     c.Close,
	}, chunks)
}

// send sends one chunk. An error of the sequence ends the call. An error of the call is
// returned by Recv.
func (c *call) send(ctx context.Context, chunk any, err error) bool {
	var payload []byte
	if err == nil {
		payload, err = values.Encode(chunk)
	}
	if err != nil {
		c.inputErr <- err
		c.Close()
		return false
	}
	return c.Send(ctx, payload) == nil
}

// report passes a progress report to the option's function, if there is one.
func (c *call) report(p driver.Progress) {
	if c.onProgress != nil {
		c.onProgress(snakepit.Progress{Done: p.Done, Total: p.Total, Message: p.Message})
	}
}

// withInputError adds the error of the caller's chunks to the call's error, if they have ended the call.
func (c *call) withInputError(err error) error {
	select {
	case inputErr := <-c.inputErr:
		return errors.Join(inputErr, err)
	default:
		return err
	}
}

// errLoopLeft ends the reading of a stream whose caller has left its loop.
var errLoopLeft = errors.New("the caller has left its loop")

// each yields the chunks. The result of a tool that returns instead of yielding is the
// only chunk.
func (c *call) each(ctx context.Context, rules values.Rules, yield func(snakepit.Chunk, error) bool) {
	err := calls.ReadEach(ctx, c.Call, func(m driver.Message) error {
		if m.Progress != nil {
			c.report(*m.Progress)
			return nil
		}
		if m.Last && len(m.Payload) == 0 {
			return nil
		}
		if !yield(snakepit.NewChunk(m.Payload).WithRules(rules), nil) {
			return errLoopLeft
		}
		return nil
	})
	if err != nil && !errors.Is(err, errLoopLeft) {
		yield(snakepit.Chunk{}, c.withInputError(err))
	}
}

// close cancels the call if it hasn't ended, and lets go of its input. It panics if the
// input's sequence has panicked.
func (c *call) close() {
	c.Close()
	if c.input != nil {
		c.endInput()
		c.input.Close()
	}
}
