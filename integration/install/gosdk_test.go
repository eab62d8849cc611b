//go:build integration && linux

package install_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestGoPageWorksWithAClone types the commands of docs/go-sdk.md. No proxy has the module.
func TestGoPageWorksWithAClone(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.useGo(t, t.TempDir())
	if err := os.Symlink(program.Root(t), filepath.Join(u.home, "snakepit")); err != nil {
		t.Fatal(err)
	}
	u.dir = filepath.Join(u.home, "shop")
	if err := os.Mkdir(u.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	page := program.Page(t, "docs/go-sdk.md")
	address := program.FreeAddress(t)
	page = strings.ReplaceAll(page, "localhost:8080", address)
	write(t, filepath.Join(u.dir, "tools.py"), program.Block(t, page, "python", "# tools.py"))
	write(t, filepath.Join(u.dir, "main.go"), program.Block(t, page, "go", "package main"))

	commands, want := splitTranscript(program.Transcript(page))
	shell := "PATH=" + filepath.Dir(binary) + `:$PATH
		curl() { command curl --noproxy '*' "$@"; }
		trap 'kill $(jobs -p) 2> /dev/null || true' EXIT
	`
	if got := u.run(t, "bash", "-ec", shell+commands); got != want {
		t.Errorf("the commands printed %q, want %q", got, want)
	}

	write(t, filepath.Join(u.dir, "upload.go"), uploadAtSignal)
	if got := u.run(t, "bash", "-ec", shell+"go build\n./shop &\ncurl -sS --retry 6 --retry-connrefused "+address+"/upload 2> /dev/null\nwait"); got != "stored" {
		t.Errorf("a request that was under way at SIGTERM got %q", got)
	}

	write(t, filepath.Join(u.dir, "main_test.go"), testOfFragments(page))
	if got := u.run(t, "go", "test", "-v", "-vet=off"); !strings.Contains(got, "\n6\n1\n0.5\n") {
		t.Errorf("the fragments printed %q, want the cart's total and the losses", got)
	}
}

// testOfFragments returns a Go file with the page's test, and with a test that runs the page's fragments in their
// order. A fragment that needs another host or another tool is only compiled.
func testOfFragments(page string) string {
	needsMore := regexp.MustCompile(`client\.Dial|embed\.Start|"report"|"predict"`)
	var tests, fragments strings.Builder
	for _, code := range program.Blocks(page, "go") {
		switch {
		case strings.HasPrefix(code, "package main"):
		case strings.HasPrefix(code, "func Test"):
			tests.WriteString(code)
		case needsMore.MatchString(code):
			fmt.Fprintf(&fragments, "_ = func() error {\n%sreturn nil\n}\n", code)
		default:
			fmt.Fprintf(&fragments, "check(t, func() error {\n%sreturn nil\n}())\n", code)
		}
	}
	return fmt.Sprintf(fragmentsFile, &fragments, &tests)
}

// uploadAtSignal gives the page's service a request that outlasts the stop of an idle host.
const uploadAtSignal = `package main

import (
	"net/http"
	"syscall"
	"time"
)

func init() {
	http.HandleFunc("/upload", func(w http.ResponseWriter, _ *http.Request) {
		syscall.Kill(syscall.Getpid(), syscall.SIGTERM)
		time.Sleep(3 * time.Second)
		w.Write([]byte("stored"))
	})
}
`

const fragmentsFile = `package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"log/slog"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/host/snakepittest"
	"github.com/snakepit-go/snakepit/proto/values"

	"shop/tools"
)

var weights []byte

var _ = values.UnmarshalInput // A release's page needn't use the package.

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFragments(t *testing.T) {
	ctx := t.Context()
	sp, err := embed.Start(ctx, embed.Config{Adapter: "tools.py", Workers: 1})
	check(t, err)
	defer sp.Close()
	check(t, snakepit.Handle(ctx, sp, "price", price))
	%s
}

%s`
