//go:build unix

package assembly_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// importing is an adapter in a src layout. Each version of a file has a length of its own, for the
// reason that rewrite gives.
const importing = `
import os, sys
sys.path.append(os.path.join(os.path.dirname(__file__), "..", "..", "lib"))
from snakepit import tool
from space import eager

@tool
def version() -> int:
    import lazy
    return eager.N + lazy.N
`

func TestWatchFollowsWhatTheAdapterImports(t *testing.T) {
	slow.Test(t)
	for _, method := range []string{"exec", "fork"} {
		t.Run(method, func(t *testing.T) {
			dir := t.TempDir()
			save := func(name, text string) {
				t.Helper()
				path := filepath.Join(dir, name)
				if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			save("src/app/tools.py", importing)
			save("src/space/eager.py", "N = 1")
			save("lib/lazy.py", "N = 10")
			path := filepath.Join(dir, "src") + string(os.PathListSeparator) + os.Getenv("PYTHONPATH")
			failed := make(chan struct{}, 100)
			sp := start(t, assembly.Config{
				Adapter: "app.tools", Workers: 1, Watch: true,
				Set: []string{"python=" + interpreter(t), "env.PYTHONPATH=" + path, "start=" + method},
				OnReload: func(_ string, err error) {
					if err != nil {
						failed <- struct{}{}
					}
				},
			})
			awaitVersion := func(what string, want int) {
				t.Helper()
				await(t, what, func() bool {
					got, _ := snakepit.Call[int](t.Context(), sp, "version", nil)
					return got == want
				})
			}
			awaitVersion("the first version", 11)
			save("lib/lazy.py", "N = 200")
			awaitVersion("a module that a tool imports", 201)

			save("lib/new/part.py", "N = 1 +")
			save("src/space/eager.py", "from new.part import N")
			await(t, "the failed reload", func() bool { return len(failed) > 0 })
			save("lib/new/part.py", "N = 1 + 2")
			awaitVersion("a mended module that no worker has ever loaded", 203)
		})
	}
}
