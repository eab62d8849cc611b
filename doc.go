// Package snakepit runs Python tools from Go. A [Caller] comes from embed.Start, which runs a host inside your
// program, or from client.Dial, which connects to a running host. The packages are host/embed and host/client.
//
//	sp, err := embed.Start(ctx, embed.Config{Adapter: "tools.py"})
//	if err != nil {
//		return err
//	}
//	defer sp.Close()
//
// This package is for programs that use Snakepit.
//
// # A call
//
// [Call] runs a tool, which is a Python function with the decorator @tool, and returns its result. The arguments
// are a struct or a map with string keys. A field has the name of its json tag; [github.com/snakepit-go/snakepit/proto/values] has the rules for tags and types.
//
//	total, err := snakepit.Call[float64](ctx, sp, "total", Order{Item: "tea", Count: 2})
//
// # A stream
//
// [Stream] gives each value that a tool yields. Leaving the loop cancels the tool.
//
//	for loss, err := range snakepit.Stream[float64](ctx, sp, "train", map[string]any{"epochs": 3}) { … }
//
// # A session
//
// Calls with the same [Session] run one after the other, and share the Python objects in ctx.session.memory.
//
//	cart, err := snakepit.Call[Cart](ctx, sp, "add", Item{Name: "tea"}, snakepit.Session("ann"))
//
// # A job
//
// [Submit] stores a call that nobody waits for. It outlives a crash, can be due later, and can repeat.
//
//	job, err := snakepit.Submit(ctx, sp, "index", Document{ID: 7}, snakepit.Plan{After: 10 * time.Minute})
//	err = job.Result(ctx, &pages)
//
// # Go functions for Python
//
// [Handle] offers a Go function, which a tool calls as ctx.host.price(item="tea").
//
//	err := snakepit.Handle(ctx, sp, "price", func(ctx context.Context, in Item) (float64, error) { … })
//
// # Errors
//
// Every error is an *errdefs.Error, from the package proto/errdefs. errors.Is finds its class, errdefs.ReasonOf
// gives its reason, and its field Exception has a Python exception. host/snakepittest tests your code without Python.
package snakepit
