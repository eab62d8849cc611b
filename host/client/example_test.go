package client_test

import (
	"context"
	"fmt"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
)

// This runs beside `snakepit serve tools.py`, whose adapter has a tool add.
func ExampleDial() { //nolint:testableexamples // it needs a running host
	ctx := context.Background()
	sp, err := client.Dial(ctx, "") // or the path of a socket, or HOST:PORT
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sp.Close() }()

	fmt.Println(snakepit.Call[int](ctx, sp, "add", map[string]any{"a": 1, "b": 2}))
}
