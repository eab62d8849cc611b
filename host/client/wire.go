package client

import (
	"time"

	"github.com/snakepit-go/snakepit"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func toolOf(o *snakepitv1.OfferedTool) snakepit.Tool {
	t := o.GetTool()
	return snakepit.Tool{
		Name: t.GetName(), Pool: o.GetPool(), Description: t.GetDescription(),
		InputSchema: t.GetInputSchema(), OutputSchema: t.GetOutputSchema(), Types: t.GetTypes(),
		Stream: t.GetStream(), InputStream: t.GetInputStream(), Idempotent: t.GetIdempotent(),
		Timeout: time.Duration(min(t.GetTimeoutUs(), 1<<53)) * time.Microsecond, //nolint:gosec // bounded
	}
}

func progressOf(p *snakepitv1.Progress) snakepit.Progress {
	return snakepit.Progress{Done: p.GetDone(), Total: p.GetTotal(), Message: p.GetMessage()}
}
