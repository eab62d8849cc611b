//go:build integration && linux

package interpreter_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// evaluatingTool makes an adapter of testdata/changes.py.
const evaluatingTool = `
from snakepit import Context, tool

@tool
def evaluate(ctx: Context, code: str) -> str:
    return eval(code, globals(), {"variables": ctx.session.memory})
`

var sandboxes = map[string]string{"with a sandbox": "sandbox=true", "without one": "sandbox=false"}

func TestInterpreterKeepsRandomChangesWhenItsWorkerIsKilled(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, knob := range sandboxes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, knob)
			h.run("ann", h.sourceOfChanges()+"\nvariables = {}")
			h.changeAndKill(func(code string, dice *rand.Rand) string {
				if dice.IntN(8) == 0 {
					h.crash("ann", "variables.clear(); "+segfault)
				}
				result := h.run("ann", fmt.Sprintf("print(%s, end='')", code))
				if result.State == interpreter.Lost || len(result.NotKept) > 0 {
					t.Fatalf("%s: %+v", code, result)
				}
				return result.Stdout
			})
		})
	}
}

func TestWorkerOfOneSessionKeepsRandomChangesWhenItIsKilled(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, knob := range sandboxes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newFolder(t)
			adapter := filepath.Join(h.dir, "code", "changes.py")
			h.must(os.Mkdir(filepath.Dir(adapter), 0o755))
			h.must(os.WriteFile(adapter, []byte(h.sourceOfChanges()+evaluatingTool), 0o644))
			h.serve(adapter, knob, "worker_per_session=true")
			h.changeAndKill(func(code string, _ *rand.Rand) string {
				value, err := snakepit.Call[string](t.Context(), h, "evaluate", map[string]string{"code": code}, snakepit.Session("ann"))
				h.must(err)
				return value
			})
		})
	}
}

func (h *host) sourceOfChanges() string {
	h.tb.Helper()
	source, err := os.ReadFile("testdata/changes.py")
	h.must(err)
	return string(source)
}

// changeAndKill makes some changes in ann's session and kills its worker, SNAKEPIT_TEST_ROUNDS times.
func (h *host) changeAndKill(evaluate func(code string, dice *rand.Rand) string) {
	h.tb.Helper()
	seed, _ := strconv.ParseUint(os.Getenv("SNAKEPIT_TEST_SEED"), 10, 64)
	dice := rand.New(rand.NewPCG(seed, 0))
	for round := range program.Rounds(6) {
		var answered string
		for range 1 + dice.IntN(20) {
			answered = evaluate(fmt.Sprintf("change(variables, %d)", dice.Uint32()), dice)
		}
		h.must(h.KillWorker(h.tb.Context(), h.workerOfAnn()))
		if restored := evaluate("fingerprint(variables)", dice); restored != answered {
			h.tb.Fatalf("SNAKEPIT_TEST_SEED=%d, round %d: the last answer had\n%sand the restored session has\n%s", seed, round, answered, restored)
		}
	}
}
