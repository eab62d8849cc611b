package embed_test

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
)

// This runs beside a file tools.py with a tool add, and a .venv that has the Python SDK.
func ExampleStart() { //nolint:testableexamples // it needs those files
	ctx := context.Background()
	sp, err := embed.Start(ctx, embed.Config{Adapter: "tools.py", Workers: 2, Set: []string{"call_timeout=2m"}, Slog: slog.Default()})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sp.Close() }()

	fmt.Println(snakepit.Call[int](ctx, sp, "add", map[string]any{"a": 1, "b": 2}))
}
