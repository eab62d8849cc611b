//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestWorkersPageWorksAsWritten builds the programs of that page and of WORKER.md: a worker in Go, and a stock go-plugin host that
// launches a Python worker and reattaches to it from a new process.
func TestWorkersPageWorksAsWritten(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p, text := newPlace(t), page(t, "docs/workers.md")+page(t, "proto/WORKER.md")
	for _, name := range []string{"words", "stockhost"} {
		compiled := p.compile(t, program.Block(t, text, "go", "// Command "+name))
		if err := os.Rename(compiled, filepath.Join(p.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	p.useOurEnvironment(t)
	p.wantTranscript(t, text)
}
