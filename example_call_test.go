package snakepit_test

import (
	"context"
	"errors"
	"fmt"
	"log" //nolint:depguard // as in a user's program

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/snakepittest"
	"github.com/snakepit-go/snakepit/plugin/worker"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Order has the arguments of the tools total and add.
type Order struct {
	Item  string `json:"item"`
	Count int    `json:"count"`
}

// openShop stands for embed.Start or client.Dial. Its tools are Go functions in place of Python's.
func openShop() *snakepittest.Host {
	total := snakepittest.Tool("total", func(_ context.Context, in Order) (float64, error) {
		if in.Item != "tea" {
			return 0, snakepittest.Exception("KeyError", in.Item)
		}
		return 2.5 * float64(in.Count), nil
	})
	brew := worker.Generator("brew", func(ctx context.Context, c *worker.Call, in struct{ Cups int }) error {
		for cup := range in.Cups {
			if err := c.Send(ctx, fmt.Sprint("cup ", cup+1)); err != nil {
				return err
			}
		}
		return nil
	})
	add := worker.Func("add", func(ctx context.Context, c *worker.Call, in Order) (count int, err error) {
		if _, err := c.Session().Get(ctx, "count", &count); err != nil {
			return 0, err
		}
		count += in.Count
		return count, c.Session().Set(ctx, "count", count)
	})
	sp, err := snakepittest.Open(snakepittest.Pool{Adapter: worker.Adapter{Tools: []worker.Tool{total, brew, add}}})
	if err != nil {
		log.Fatal(err)
	}
	return sp
}

func ExampleCall() {
	ctx, sp := context.Background(), openShop()
	defer func() { _ = sp.Close() }()

	total, err := snakepit.Call[float64](ctx, sp, "total", Order{Item: "tea", Count: 2})
	fmt.Println(total, err)
	// Output: 5 <nil>
}

func ExampleCall_errors() {
	ctx, sp := context.Background(), openShop()
	defer func() { _ = sp.Close() }()

	_, err := snakepit.Call[float64](ctx, sp, "total", Order{Item: "milk"})
	if e, ok := errors.AsType[*errdefs.Error](err); ok {
		fmt.Println(e.Reason, e.Exception.Type)
	}
	_, err = snakepit.Call[float64](ctx, sp, "totl", nil)
	fmt.Println(errors.Is(err, errdefs.ErrNotFound), errdefs.ReasonOf(err))
	// Output:
	// python_exception KeyError
	// true tool_not_found
}

func ExampleStream() {
	ctx, sp := context.Background(), openShop()
	defer func() { _ = sp.Close() }()

	for cup, err := range snakepit.Stream[string](ctx, sp, "brew", map[string]any{"Cups": 2}) {
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(cup)
	}
	// Output:
	// cup 1
	// cup 2
}

func ExampleSession() {
	ctx, sp := context.Background(), openShop()
	defer func() { _ = sp.Close() }()

	for _, user := range []string{"ann", "bob", "ann"} {
		count, err := snakepit.Call[int](ctx, sp, "add", Order{Item: "tea", Count: 1}, snakepit.Session(user))
		fmt.Println(user, count, err)
	}
	// Output:
	// ann 1 <nil>
	// bob 1 <nil>
	// ann 2 <nil>
}

func ExampleCopySession() {
	ctx, sp := context.Background(), openShop()
	defer func() { _ = sp.Close() }()

	fmt.Println(snakepit.Call[int](ctx, sp, "add", Order{Count: 3}, snakepit.Session("ann")))
	fmt.Println(snakepit.CopySession(ctx, sp, "ann", "ann-2"))
	fmt.Println(snakepit.Call[int](ctx, sp, "add", Order{Count: 1}, snakepit.Session("ann-2")))
	// Output:
	// 3 <nil>
	// <nil>
	// 4 <nil>
}

func ExampleCallID() {
	ctx, sp := context.Background(), openShop()
	defer func() { _ = sp.Close() }()

	// The second call doesn't run, and gets the result of the first.
	for range 2 {
		fmt.Println(snakepit.Call[int](ctx, sp, "add", Order{Count: 3}, snakepit.Session("ann"), snakepit.CallID("click-17")))
	}
	// Output:
	// 3 <nil>
	// 3 <nil>
}

func ExampleResult() {
	ctx, sp := context.Background(), openShop()
	defer func() { _ = sp.Close() }()

	fmt.Println(sp.Call(ctx, "total", Order{Item: "tea", Count: 4}, nil, snakepit.CallID("order-9")))
	var total float64
	err := snakepit.Result(ctx, sp, "order-9", &total)
	fmt.Println(total, err)
	// Output:
	// <nil>
	// 10 <nil>
}
