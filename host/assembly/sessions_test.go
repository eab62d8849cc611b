//go:build unix

package assembly_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// manualsChat is the code of the adapter Chat in docs/sessions.md.
func manualsChat(t *testing.T) string {
	t.Helper()
	manual, err := os.ReadFile("../../docs/sessions.md")
	if err != nil {
		t.Fatal(err)
	}
	for block := range strings.SplitSeq(string(manual), "```python\n") {
		code, _, _ := strings.Cut(block, "\nwith Harness(")
		if strings.Contains(code, "class Chat(Adapter)") {
			return code
		}
	}
	t.Fatal("the manual has no Chat")
	return ""
}

// TestManualsChatForgetsNothingWhileItsWorkersAreReplaced has eight users talk on a pool with
// all defaults, through two reloads.
func TestManualsChatForgetsNothingWhileItsWorkersAreReplaced(t *testing.T) {
	slow.Test(t)
	sp := start(t, assembly.Config{Adapter: write(t, manualsChat(t)), Set: []string{"python=" + interpreter(t)}})
	var over atomic.Bool
	var said atomic.Int64
	var all sync.WaitGroup
	for user := range 8 {
		all.Go(func() {
			for n := 1; !over.Load(); n++ {
				lines, err := snakepit.Call[[]string](t.Context(), sp, "say", map[string]any{"text": strconv.Itoa(n)}, snakepit.Session(fmt.Sprint("user-", user)))
				if err != nil || len(lines) != min(n, 20) || lines[0] != strconv.Itoa(max(n-19, 1)) {
					t.Errorf("user %d said %d lines, and got %q, %v", user, n, lines, err)
					return
				}
				said.Add(1)
			}
		})
	}
	for range 2 {
		before := said.Load()
		await(t, "a few lines of each user", func() bool { return t.Failed() || said.Load() > before+80 })
		if err := sp.Reload(t.Context(), "", nil); err != nil {
			t.Error(err)
		}
	}
	over.Store(true)
	all.Wait()
}
