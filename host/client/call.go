package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/input"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Call implements snakepit.Caller.
func (c *Client) Call(ctx context.Context, tool string, in, out any, opts ...snakepit.CallOption) error {
	first, more, err := snakepit.EncodeArgsInParts(in)
	if err != nil {
		return err
	}
	o := snakepit.Apply(opts)
	result, err := c.call(ctx, tool, arguments{Payload{Data: first}, more}, o)
	if err != nil {
		return err
	}
	rules := o.Rules
	rules.Owned = true
	return snakepit.DecodeResultBy(rules, result, out)
}

// Payload is arguments in their encoded form.
type Payload struct {
	Data        []byte
	ContentType string // "application/msgpack" (also if empty) or "application/json"
}

// arguments are a payload whose large buffers are still the caller's.
type arguments struct {
	Payload

	more [][]byte // the parts that follow Data
}

// CallRaw is Call for encoded arguments. The result is encoded in the same way.
func (c *Client) CallRaw(ctx context.Context, tool string, args Payload, opts ...snakepit.CallOption) ([]byte, error) {
	return c.call(ctx, tool, arguments{Payload: args}, snakepit.Apply(opts))
}

func (c *Client) call(ctx context.Context, tool string, args arguments, o snakepit.CallOptions) ([]byte, error) {
	o.Input = input.Within(ctx, o.Input)
	request, cancel := bound(ctx, o)
	defer cancel()
	if err := checkTime(ctx, request); err != nil {
		return nil, err
	}
	r := c.newRequest(tool, args, o)
	var err error
	for err == nil {
		var result []byte
		result, err = c.callOnce(request, r)
		if err == nil {
			return result, nil
		}
		err = r.resume(request, err)
	}
	return nil, errdefs.WithCause(ctx, err)
}

func (c *Client) callOnce(ctx context.Context, r *callRequest) ([]byte, error) {
	if r.Input != nil || r.OnProgress != nil {
		return c.callByStream(ctx, r)
	}
	first, more := r.payload()
	var opts []grpc.CallOption
	if len(more) > 0 {
		opts = append(opts, morePayload{parts: more})
	}
	reply, err := c.api.Call(ctx, &snakepitv1.HostCallRequest{Invocation: r.invocation(ctx), Payload: first}, opts...)
	return reply.GetPayload(), err
}

// callByStream is a call with input or progress, which a unary request can't carry.
func (c *Client) callByStream(ctx context.Context, r *callRequest) ([]byte, error) {
	s, err := c.open(ctx, r, resultOnly)
	if err != nil {
		return nil, err
	}
	defer s.close()
	for {
		m, err := s.next() //nolint:contextcheck // the stream has its own
		if err != nil {
			return nil, err
		}
		if last, ok := m.GetKind().(*snakepitv1.HostStreamResponse_Result); ok {
			return last.Result, nil
		}
	}
}

// Stream implements snakepit.Caller.
func (c *Client) Stream(ctx context.Context, tool string, in any, opts ...snakepit.CallOption) iter.Seq2[snakepit.Chunk, error] {
	return func(yield func(snakepit.Chunk, error) bool) {
		args, err := snakepit.EncodeArgs(in)
		if err != nil {
			yield(snakepit.Chunk{}, err)
			return
		}
		rules := snakepit.Apply(opts).Rules
		for raw, err := range c.StreamRaw(ctx, tool, Payload{Data: args}, opts...) {
			if !yield(snakepit.NewChunk(raw).WithRules(rules), err) {
				return
			}
		}
	}
}

// StreamRaw is Stream for encoded arguments. The chunks are encoded in the same way.
func (c *Client) StreamRaw(ctx context.Context, tool string, args Payload, opts ...snakepit.CallOption) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		o := snakepit.Apply(opts)
		o.Input = input.Within(ctx, o.Input)
		request, cancel := bound(ctx, o)
		defer cancel()
		if err := checkTime(ctx, request); err != nil {
			yield(nil, err)
			return
		}
		r := c.newRequest(tool, arguments{Payload: args}, o)
		var err error
		for err == nil {
			if err = c.streamOnce(request, r, yield); err == nil {
				return
			}
			err = r.resume(request, err)
		}
		yield(nil, errdefs.WithCause(ctx, err))
	}
}

// streamOnce yields the chunks of one request. A tool that returns a value instead of yielding
// gives that as the only chunk.
func (c *Client) streamOnce(ctx context.Context, r *callRequest, yield func([]byte, error) bool) error {
	s, err := c.open(ctx, r, withChunks)
	if err != nil {
		return err
	}
	defer s.close()
	for {
		m, err := s.next() //nolint:contextcheck // the stream has its own
		if err != nil {
			return err
		}
		if err := calls.CheckSameRun(r.run, m.GetRun()); err != nil {
			return err
		}
		r.run = cmp.Or(r.run, m.GetRun())
		if last, ok := m.GetKind().(*snakepitv1.HostStreamResponse_Result); ok {
			if len(last.Result) > 0 {
				yield(last.Result, nil)
			}
			return nil
		}
		r.chunks++
		if !yield(m.GetChunk(), nil) {
			return nil
		}
	}
}

// stream is one call over a stream.
type stream struct {
	grpc.BidiStreamingClient[snakepitv1.HostStreamRequest, snakepitv1.HostStreamResponse]

	onProgress func(snakepit.Progress)
	cancel     context.CancelCauseFunc
	input      *input.Sender                  // nil: it has none
	first      *snakepitv1.HostStreamResponse // received already by openWithRetry; nil: none
}

// The values for the parameter chunks of Client.open.
const (
	withChunks = true
	resultOnly = false
)

// open begins a call over a stream. With several nodes it retries on another node until
// the first answer arrives, unless the call has input, because a chunk that was taken from
// the sequence can't be taken again.
func (c *Client) open(ctx context.Context, r *callRequest, chunks bool) (*stream, error) {
	if c.nodes.Load() == nil {
		return c.openOnce(ctx, r, chunks)
	}
	ctx = withSession(ctx, r.Session)
	if r.Input != nil {
		return c.openOnce(ctx, r, chunks)
	}
	return c.openWithRetry(ctx, r, chunks)
}

// openWithRetry begins a call on the first node that accepts it.
func (c *Client) openWithRetry(ctx context.Context, r *callRequest, chunks bool) (*stream, error) {
	seeking, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	nodes := c.nodes.Load()
	began := time.Now()
	ran := false // an earlier try may have run the call
	for wait := minRetryWait; ; wait = min(2*wait, maxRetryWait) {
		s, err := c.openOnce(ctx, r, chunks)
		if err == nil {
			if s.first, err = s.Recv(); err == nil {
				return s, nil
			}
			s.close()
		}
		mayRunTwice := r.Idempotent || r.MayHaveBegun()
		if !retryable(err, mayRunTwice) || nodes.givesUp(err, began) {
			return nil, calls.AfterEarlierRuns(s.explain(err), ran) //nolint:contextcheck // the stream has its own
		}
		ran = ran || errdefs.MayHaveRun(err)
		if !sleep.For(seeking, wait) {
			return nil, calls.AfterEarlierRuns(errNoNodeTook(seeking, err), ran)
		}
	}
}

func (c *Client) openOnce(ctx context.Context, r *callRequest, chunks bool) (*stream, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	raw, err := c.api.Stream(ctx)
	if err == nil {
		err = raw.Send(&snakepitv1.HostStreamRequest{Kind: &snakepitv1.HostStreamRequest_Open{Open: &snakepitv1.HostStreamOpen{
			Invocation: r.invocation(ctx), Payload: join(r.payload()), Input: r.Input != nil, Gather: !chunks,
		}}})
	}
	if err != nil && !errors.Is(err, io.EOF) { // EOF: the host refused it, and Recv returns the reason
		cancel(err)
		return nil, err
	}
	s := &stream{BidiStreamingClient: raw, onProgress: r.OnProgress, cancel: cancel}
	if r.Input != nil {
		s.input = input.Start(input.Call{
			Send:      func(chunk any, err error) bool { return s.send(chunk, err, r.args.ContentType) },
			CloseSend: func() { _ = s.CloseSend() }, // an error shows at the next Recv
			Abort:     func() { s.cancel(nil) },
		}, r.Input)
	} else {
		_ = s.CloseSend() // an error shows at the next Recv
	}
	return s, nil
}

// send sends one chunk. An error of the sequence ends the call.
func (s *stream) send(chunk any, err error, contentType string) bool {
	var payload []byte
	if err == nil {
		payload, err = encode(chunk, contentType)
	}
	if err != nil {
		s.cancel(&inputError{err})
		return false
	}
	// After an error the stream has ended, and Recv returns the reason.
	return s.Send(&snakepitv1.HostStreamRequest{Kind: &snakepitv1.HostStreamRequest_Chunk{Chunk: payload}}) == nil
}

func encode(chunk any, contentType string) ([]byte, error) {
	payload, err := values.Encode(chunk)
	if err == nil && contentType == "application/json" {
		payload, err = values.ToJSON(payload)
	}
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidArguments, err, "a chunk")
	}
	return payload, nil
}

// inputError is the cause of a call's end when the caller's sequence of chunks failed.
type inputError struct{ err error }

func (e *inputError) Error() string { return "input of the call: " + e.err.Error() }
func (e *inputError) Unwrap() error { return e.err }

// next returns the next chunk or the result. It passes progress to the option's
// function.
func (s *stream) next() (*snakepitv1.HostStreamResponse, error) {
	for {
		var err error
		m := s.first
		s.first = nil
		if m == nil {
			m, err = s.Recv()
		}
		if err != nil {
			return nil, s.explain(err)
		}
		p := m.GetProgress()
		if p == nil {
			return m, nil
		}
		if s.onProgress != nil {
			s.onProgress(progressOf(p))
		}
	}
}

// explain is the reason why a stream has ended without a result.
func (s *stream) explain(err error) error {
	var bad *inputError
	switch {
	case s != nil && errors.As(context.Cause(s.Context()), &bad):
		return bad
	case errors.Is(err, io.EOF):
		return errdefs.New(errdefs.Protocol, "the host ended the stream without a result")
	}
	return err
}

// close cancels the call if it hasn't ended, and lets go of its input. It panics if the
// input's sequence has panicked.
func (s *stream) close() {
	s.cancel(nil)
	s.input.Close()
}
