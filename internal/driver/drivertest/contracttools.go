package drivertest

import (
	"context"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ContractTools are the tools of a [Contract] for the fake launcher.
func ContractTools() []Tool {
	tool := func(name string, run func(context.Context, *Call) ([]byte, error)) Tool {
		return Tool{Tool: driver.Tool{Name: name}, Run: run}
	}
	return []Tool{
		tool("echo", func(_ context.Context, c *Call) ([]byte, error) { return argument(c.Payload, "value") }),
		tool("wait", waitForCancel),
		tool("ask", func(ctx context.Context, c *Call) ([]byte, error) { return c.Host(ctx, "answer", c.Payload) }),
		{Tool: driver.Tool{Name: "count", Stream: true}, Run: count},
		{Tool: driver.Tool{Name: "total", InputStream: "numbers"}, Run: total},
		tool("fail", fail),
		tool("die", crashWorker),
	}
}

func waitForCancel(ctx context.Context, _ *Call) ([]byte, error) {
	<-ctx.Done()
	return nil, context.Cause(ctx)
}

func crashWorker(_ context.Context, c *Call) ([]byte, error) {
	c.Worker.Crash()
	return nil, nil
}

func count(ctx context.Context, c *Call) ([]byte, error) {
	raw, err := argument(c.Payload, "n")
	if err != nil {
		return nil, err
	}
	var n int
	if err := msgpack.Unmarshal(raw, &n); err != nil {
		return nil, err
	}
	for i := range n {
		if err := c.Emit(ctx, encode(i)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func total(ctx context.Context, c *Call) ([]byte, error) {
	sum := 0
	for {
		b, err := c.Next(ctx)
		if err != nil {
			return encode(sum), nil //nolint:nilerr // the end of the chunks, or of the call
		}
		var n int
		if err := msgpack.Unmarshal(b, &n); err != nil {
			return nil, err
		}
		sum += n
	}
}

func fail(_ context.Context, c *Call) ([]byte, error) {
	raw, err := argument(c.Payload, "message")
	if err != nil {
		return nil, err
	}
	var text string
	if err := msgpack.Unmarshal(raw, &text); err != nil {
		return nil, err
	}
	e := errdefs.New(errdefs.PythonException, "%s", text)
	e.Exception = &errdefs.Exception{Type: "ValueError", Bases: []string{"Exception", "BaseException"}, Message: text}
	return nil, e
}
