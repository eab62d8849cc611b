package cli

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/host/backend"
)

// startingHost has the pool ml, whose tool echo is known from a time on.
type startingHost struct {
	backend.Host

	readyAt time.Time
}

func (h startingHost) Tools(context.Context) ([]snakepit.Tool, error) {
	if time.Now().Before(h.readyAt) {
		return nil, nil
	}
	return []snakepit.Tool{{Name: "echo", Pool: "ml", InputSchema: "{}"}}, nil
}

func (h startingHost) Status(context.Context) (backend.Status, error) {
	pool := backend.PoolStatus{Name: "ml", Size: 1}
	if !time.Now().Before(h.readyAt) {
		pool.Ready = 1
	}
	return backend.Status{Pools: []backend.PoolStatus{pool}}, nil
}

func TestWordsWaitForTheSchemaOfAPoolThatStarts(t *testing.T) {
	t.Parallel()
	words := []string{"v=1"}
	for name, c := range map[string]struct {
		tool               string
		flags              callFlags
		words              []string
		start, waits, left time.Duration
		schema             string
	}{
		"it gets ready":     {tool: "echo", words: words, start: 2 * time.Second, waits: 2 * time.Second, schema: "{}"},
		"with a timeout":    {tool: "echo", flags: callFlags{timeout: 5 * time.Second}, words: words, start: 2 * time.Second, waits: 2 * time.Second, left: 3 * time.Second, schema: "{}"},
		"the timeout ends":  {tool: "echo", flags: callFlags{timeout: 3 * time.Second}, words: words, start: time.Hour, waits: 2 * time.Second, left: time.Second},
		"a very long start": {tool: "echo", words: words, start: time.Hour, waits: schemaWait},
		"no words":          {tool: "echo", start: time.Hour},
		"another pool":      {tool: "echo", flags: callFlags{pool: "other"}, words: words, start: time.Hour},
		"an unknown tool":   {tool: "unknown", words: words},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				tool, left, err := findTool(t.Context(), startingHost{readyAt: began.Add(c.start)}, c.flags, c.tool, c.words)
				if err != nil || tool.InputSchema != c.schema || left != c.left || time.Since(began) != c.waits {
					t.Errorf("after %s: %+v, with %s left, and the error %v", time.Since(began), tool, left, err)
				}
			})
		})
	}
}
