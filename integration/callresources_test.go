//go:build integration && linux

package integration_test

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
)

func TestNoRowIsStoredWhoseToolHasRaisedOrWasStopped(t *testing.T) {
	slow.Libraries(t)
	t.Parallel()
	python := filepath.Join(program.Root(t), ".bin", "peers", "bin", "python")
	for _, tool := range []string{"plain", "awaited", "with_django"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			database := testpostgres.Start(t)
			query := func(statement string) string {
				t.Helper()
				rows, err := database.Query(t.Context(), statement)
				if err != nil {
					t.Fatal(err)
				}
				return rows
			}
			query("CREATE TABLE item (id int PRIMARY KEY, fate text)")
			p := newPlace(t)
			c := dial(t, p.serve(t, p.adapter(t, "orms.py"), "--workers", "1", "--set", "python="+python, "--set", "env.SHOP_DATABASE="+database.URL()))

			succeeded := meetFates(t, c, tool)
			if rows := query("SELECT fate, count(*) FROM item GROUP BY fate"); rows != "return|"+strconv.Itoa(succeeded) {
				t.Errorf("%d calls have succeeded, and the rows are\n%s", succeeded, rows)
			}
			const others = "SELECT state, count(*) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() GROUP BY state"
			if connections := query(others); connections != "idle|1" {
				t.Errorf("the connections are\n%s", connections)
			}
		})
	}
}

// meetFates makes 1,000 calls, of which the last succeeds. Those that hang meet a cancel or a deadline at any moment.
func meetFates(t *testing.T, c *client.Client, tool string) (succeeded int) {
	t.Helper()
	const calls = 1000
	random := rand.New(rand.NewPCG(1, 2))
	for n := range calls {
		fate := []string{"return", "raise", "hang"}[random.IntN(3)]
		if n == 0 || n == calls-1 {
			fate = "return"
		}
		patience := time.Minute
		if fate == "hang" {
			patience = time.Duration(random.Int64N(int64(8 * time.Millisecond)))
		}
		err := callFor(t.Context(), c, tool, map[string]any{"n": n, "fate": fate}, patience, n%2 == 0)
		if (err == nil) != (fate == "return") {
			t.Fatalf("call %d, which should %s: %v", n, fate, err)
		}
		if err == nil {
			succeeded++
		}
	}
	return succeeded
}

func callFor(ctx context.Context, c *client.Client, tool string, in any, patience time.Duration, hasDeadline bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if hasDeadline {
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	} else {
		defer time.AfterFunc(patience, cancel).Stop()
	}
	return c.Call(ctx, tool, in, nil)
}
