package snakepit_test

import (
	"context"
	"fmt"

	"github.com/snakepit-go/snakepit"
)

// open stands for embed.Start or client.Dial.
func open() snakepit.Caller { return newLoop() }

func ExampleHandle() {
	ctx, sp := context.Background(), open()
	type Order struct {
		Items []string `json:"items"`
	}
	type Verdict struct {
		OK bool `json:"ok"`
	}
	err := snakepit.Handle(ctx, sp, "validate", func(_ context.Context, in Order) (Verdict, error) {
		return Verdict{OK: len(in.Items) > 0}, nil
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	verdict, err := snakepit.Call[Verdict](ctx, sp, "validate", Order{Items: []string{"apple"}})
	fmt.Println(verdict.OK, err)
	err = sp.Call(ctx, "validate", map[string]any{"itmes": 1}, nil)
	fmt.Println(err)
	// Output:
	// true <nil>
	// invalid_arguments: $.itmes: there's no such field
}
