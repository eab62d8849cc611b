//go:build integration && unix

package install_test

import (
	"archive/zip"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/python"
)

const (
	module = "github.com/snakepit-go/snakepit"
	tag    = "v0.0.1-test"
)

const goProgram = `package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/snakepit-go/snakepit/host/embed"
)

func main() {
	ctx := context.Background()
	sp, err := embed.Start(ctx, embed.Config{Adapter: "words.py", Set: []string{"python=" + os.Args[1]}})
	if err != nil {
		log.Fatal(err)
	}
	defer sp.Close()
	var count int
	err = sp.Call(ctx, "count", map[string]any{"text": "one two two"}, &count)
	fmt.Println(count, err)
}
`

func TestGoModuleMakesAFirstCall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.useModule(t)
	env := u.linkedEnvironment(t)

	u.run(t, "go", "install", module+"/cmd/snakepit@"+tag)
	snakepit := filepath.Join(u.home, "go", "bin", "snakepit")
	u.run(t, snakepit, "install-sdk", env)
	u.wantFirstCall(t, snakepit, env)
	if got := u.run(t, snakepit, "version"); !strings.HasPrefix(got, "snakepit "+python.Version()+" ") {
		t.Errorf("the program of %s says %q", tag, got)
	}

	write(t, filepath.Join(u.dir, "main.go"), goProgram)
	u.run(t, "go", "mod", "init", "example.com/words")
	u.run(t, "go", "get", module+"@"+tag)
	if got := u.run(t, "go", "run", ".", env); got != "3 <nil>\n" {
		t.Errorf("the Go program printed %q", got)
	}
}

// useModule lets the user's go find the checkout as a released module, and what it needs
// where the machine has downloaded it already.
func (u *user) useModule(t *testing.T) {
	t.Helper()
	root := program.Root(t)
	runIn(t, root, os.Environ(), "go", "mod", "download")
	settings := strings.Fields(runIn(t, root, os.Environ(), "go", "env", "GOMODCACHE", "GOCACHE", "GOPROXY"))
	proxy := t.TempDir()
	release(t, root, proxy)
	gopath := filepath.Join(u.home, "go")
	u.env = append(u.env, "GOPATH="+gopath, "GOMODCACHE="+filepath.Join(gopath, "mod"), "GOCACHE="+settings[1], "GOBIN=",
		"GOPROXY=file://"+proxy+",file://"+filepath.Join(settings[0], "cache", "download")+","+settings[2],
		// -trimpath shares compiled packages with other module caches, and -modcacherw
		// lets the test remove its own.
		"GONOSUMDB="+module, "GOFLAGS=-mod=mod -trimpath -modcacherw -ldflags=-w", "CGO_ENABLED=0")
}

// release writes the checkout as a module proxy holds it.
func release(t *testing.T, root, proxy string) {
	t.Helper()
	versions := filepath.Join(proxy, filepath.FromSlash(module), "@v")
	if err := os.MkdirAll(versions, 0o700); err != nil {
		t.Fatal(err)
	}
	gomod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(versions, "list"), tag+"\n")
	write(t, filepath.Join(versions, tag+".info"), fmt.Sprintf(`{"Version": %q}`, tag))
	write(t, filepath.Join(versions, tag+".mod"), string(gomod))
	archive, err := os.Create(filepath.Join(versions, tag+".zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	w := zip.NewWriter(archive)
	files := runIn(t, root, os.Environ(), "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	for name := range strings.SplitSeq(strings.TrimRight(files, "\x00"), "\x00") {
		add(t, w, root, name)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}

// add puts a file of the checkout into the module's archive. Modules have no links.
func add(t *testing.T, w *zip.Writer, root, name string) {
	t.Helper()
	path := filepath.Join(root, filepath.FromSlash(name))
	if st, err := os.Lstat(path); err != nil || !st.Mode().IsRegular() {
		return
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	entry, err := w.Create(module + "@" + tag + "/" + name)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := entry.Write(content); err != nil {
		t.Fatal(err)
	}
}
