package rpc

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (a *api) requestOf(ctx context.Context, inv *snakepitv1.Invocation, payload []byte, codec codec) (driver.Request, error) {
	args, err := codec.in(payload)
	if err != nil {
		return driver.Request{}, err
	}
	r := calls.FromWire(inv, args)
	r.Identity = identityOf(ctx)
	if r.Caller == "" && r.Session == "" {
		r.Caller = connectionOf(ctx)
	}
	err = access.Of(ctx).AdmitFrom(ctx, &r, a.engine.Tools)
	return r, err
}

// responseOf translates a message of a call.
func responseOf(m driver.Message, codec codec) (*snakepitv1.HostStreamResponse, error) {
	if p := m.Progress; p != nil {
		return &snakepitv1.HostStreamResponse{Kind: &snakepitv1.HostStreamResponse_Progress{Progress: progressToWire(p)}}, nil
	}
	payload, err := codec.out(m.Payload)
	if err != nil {
		return nil, err
	}
	if m.Last {
		return &snakepitv1.HostStreamResponse{Kind: &snakepitv1.HostStreamResponse_Result{Result: payload}}, nil
	}
	return &snakepitv1.HostStreamResponse{Kind: &snakepitv1.HostStreamResponse_Chunk{Chunk: payload}}, nil
}

func toolOf(t *snakepitv1.Tool) driver.Tool {
	return driver.Tool{
		Name: t.GetName(), Description: t.GetDescription(), InputSchema: t.GetInputSchema(), OutputSchema: t.GetOutputSchema(), Types: t.GetTypes(),
		Stream: t.GetStream(), InputStream: t.GetInputStream(), Idempotent: t.GetIdempotent(), Cancel: t.GetCancel(),
		Timeout: fromMicros(t.GetTimeoutUs()),
	}
}

func protoTool(t driver.Tool) *snakepitv1.Tool {
	return &snakepitv1.Tool{
		Name: t.Name, Description: t.Description, InputSchema: t.InputSchema, OutputSchema: t.OutputSchema, Types: t.Types,
		Stream: t.Stream, InputStream: t.InputStream, Idempotent: t.Idempotent, Cancel: t.Cancel, TimeoutUs: uint64(max(t.Timeout, 0) / time.Microsecond),
	}
}
