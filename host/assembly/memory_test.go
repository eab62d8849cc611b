//go:build unix

package assembly_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// remembering is an adapter that counts a session's calls in its memory.
const remembering = `
from snakepit import Adapter, Context, tool

class Tools(Adapter):
    @tool
    def count(self, ctx: Context) -> int:
        ctx.session.memory["calls"] = ctx.session.memory.get("calls", 0) + 1
        return ctx.session.memory["calls"]
`

func wantCount(t *testing.T, sp snakepit.Caller, want int) {
	t.Helper()
	if got, err := snakepit.Call[int](t.Context(), sp, "count", nil, snakepit.Session("ann")); err != nil || got != want {
		t.Fatalf("count = %d, %v; want %d", got, err, want)
	}
}

func TestPrivateHostKeepsMemoryOutsideItsRunFolderAndLeavesNone(t *testing.T) {
	base := filepath.Join(assembly.RuntimeDir(t), "snakepit")
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	found := func(pattern string) []string {
		all, _ := filepath.Glob(filepath.Join(temp, "snakepit-memory-*", pattern))
		return all
	}
	sp, err := assembly.Start(t.Context(), assembly.Config{
		Adapter: write(t, remembering) + ":Tools", Workers: 1, Set: []string{"python=" + interpreter(t), "session_durability=sync"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sp.Close() })
	if early, _ := filepath.Glob(filepath.Join(base, "*", "memory*")); len(early)+len(found("")) > 0 {
		t.Errorf("before any use: %v, %v", early, found(""))
	}
	wantCount(t, sp, 1)
	if len(found("*/manifests/*")) == 0 {
		t.Error("TMPDIR has no checkpoint")
	}
	if err := sp.Close(); err != nil {
		t.Fatal(err)
	}
	assertEmpty(t, base)
	if left := found("*"); len(left) > 0 {
		t.Errorf("after Close: %v", left)
	}
}

func TestPrivateHostCopiesASessionWithItsMemory(t *testing.T) {
	t.Parallel()
	sp, err := assembly.Start(t.Context(), assembly.Config{Adapter: write(t, remembering) + ":Tools", Workers: 1, Set: []string{"python=" + interpreter(t)}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sp.Close() })
	wantCount(t, sp, 1)
	if err := snakepit.CopySession(t.Context(), sp, "ann", "ann-2"); err != nil {
		t.Fatal(err)
	}
	wantCount(t, sp, 2)
	if got, err := snakepit.Call[int](t.Context(), sp, "count", nil, snakepit.Session("ann-2")); err != nil || got != 2 {
		t.Errorf("the copy counts %d, %v", got, err)
	}
}

// The checkpoint is taken while the cluster has one node, which leaves as soon as there is a second.
func TestNodeThatLeavesTakesNoLastCopyOfMemoryAlong(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	// The session's record would hold a small memory, and no node would need files of it.
	source := write(t, strings.Replace(remembering, "        return", "        ctx.session.memory.setdefault('pad', bytes(100_000))\n        return", 1))
	first := startNode(t, source)
	wantCount(t, first, 1)
	second := startNode(t, source, first)
	if err := first.Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	if manifests, _ := os.ReadDir(filepath.Join(second.Record().DataDir, "memory", "manifests")); len(manifests) == 0 {
		t.Error("the node that stays has no checkpoint")
	}
	wantCount(t, second, 2)
}
