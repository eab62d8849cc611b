package client

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/toolfunc"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// begin runs a function of this client for the host, and sends the result. stream is the
// context of the Serve stream.
func (s *toolStream) begin(stream context.Context, call *snakepitv1.ServeCall) {
	ctx := tracing.Extract(identity.WithSession(stream, call.GetSession()), call.GetMetadata())
	ctx, cancel := deadline(withParent(ctx, call.GetParent()), call.GetTimeoutUs())
	tool := s.offers.find(call.GetTool())
	s.mu.Lock()
	s.running[call.GetId()] = cancel
	s.mu.Unlock()
	s.calls.Go(func() {
		defer s.endCall(call.GetId())
		if tool.Func == nil {
			s.decline(call)
			return
		}
		function := toolfunc.Function{Tool: call.GetTool(), Func: tool.Func, Log: s.offers.log}
		function.RunHere(ctx, call.GetPayload(), func(result []byte, err error) {
			cancel()
			// gRPC still sends for a moment after a stream's context has ended. The outcome of a
			// function that Close has interrupted would tell the caller that it had cancelled.
			// Without an answer the host reports outcome_unknown.
			if stream.Err() == nil {
				s.answer(call, result, err)
			}
		})
	})
}

// endCall forgets a call that has been answered.
func (s *toolStream) endCall(id uint64) {
	s.cancel(id)
	s.mu.Lock()
	delete(s.running, id)
	s.mu.Unlock()
	select {
	case s.callEnded <- struct{}{}:
	default:
	}
}

func deadline(ctx context.Context, us uint64) (context.Context, context.CancelFunc) {
	if us == 0 {
		return context.WithCancel(ctx)
	}
	const most = 365 * 24 * time.Hour / time.Microsecond
	return context.WithTimeout(ctx, time.Duration(min(us, uint64(most)))*time.Microsecond) //nolint:gosec // bounded by the min
}

// decline tells the host that the tool of a call is withdrawn, and that nothing has run.
func (s *toolStream) decline(call *snakepitv1.ServeCall) {
	refusal := errdefs.New(errdefs.ToolNotFound, "no host tool %s", call.GetTool())
	answer := &snakepitv1.ServeResult{Id: call.GetId(), Error: errdefs.ToProto(refusal), Declined: true}
	_ = s.send(&snakepitv1.ServeRequest{Kind: &snakepitv1.ServeRequest_Result{Result: answer}}) // fails only when the stream has ended
}

// answer sends a call's outcome to the host.
func (s *toolStream) answer(call *snakepitv1.ServeCall, result []byte, err error) {
	if err == nil && len(result) > maxPayload {
		result, err = nil, errdefs.New(errdefs.PayloadTooLarge, "the result of %s has %d bytes; at most %d", call.GetTool(), len(result), maxPayload)
	}
	answer := &snakepitv1.ServeResult{Id: call.GetId(), Payload: result, Error: errdefs.ToProto(err)}
	_ = s.send(&snakepitv1.ServeRequest{Kind: &snakepitv1.ServeRequest_Result{Result: answer}}) // fails only when the stream has ended
}
