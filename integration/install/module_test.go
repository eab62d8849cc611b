//go:build integration && unix

package install_test

import (
	"archive/zip"
	"fmt"
	"io"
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

// A module's archive has only some of a checkout's files, and the program embeds many.
func TestGoModuleMakesAFirstCall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.useModule(t)
	u.run(t, "go", "install", module+"/cmd/snakepit@latest")
	snakepit := filepath.Join(u.home, "go", "bin", "snakepit")
	u.run(t, snakepit, "install-sdk")
	if got := u.run(t, snakepit, "call", "words.py", "count", "text=one two two"); got != "3\n" {
		t.Errorf("the first call printed %q, want 3", got)
	}
	if got := u.run(t, snakepit, "version"); !strings.HasPrefix(got, "snakepit "+python.Version()+" ") {
		t.Errorf("the program of %s says %q", tag, got)
	}
}

// TestGettingStartedInstallsFromAClone types the commands of the page's steps 1 and 5. No proxy has the module.
func TestGettingStartedInstallsFromAClone(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.useGo(t, t.TempDir())
	if err := os.Symlink(program.Root(t), filepath.Join(u.dir, "snakepit")); err != nil {
		t.Fatal(err)
	}
	page := content(t, filepath.Join(program.Root(t), "docs", "getting-started.md"))
	u.run(t, "bash", "-ec", program.Block(t, page, "sh", "go install"))

	u.dir = filepath.Join(u.dir, "shop")
	write(t, filepath.Join(u.dir, "shop.py"), program.Block(t, page, "python", "# shop.py"))
	write(t, filepath.Join(u.dir, "main.go"), program.Block(t, page, "go", "package main"))
	if got := u.run(t, "bash", "-ec", program.Block(t, page, "sh", "go mod init")); got != "7.5\ncup 1\ncup 2\n" {
		t.Errorf("the Go program printed %q", got)
	}
}

// splitTranscript separates the commands of a console block from their output.
func splitTranscript(transcript string) (commands, output string) {
	var typed, printed []string
	for line := range strings.Lines(transcript) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			typed = append(typed, command)
		} else {
			printed = append(printed, line)
		}
	}
	return strings.Join(typed, ""), strings.Join(printed, "")
}

// useModule lets the user's go find the checkout as a released module, and what it needs
// where the machine has downloaded it already. No setting changes what go accepts, but for the checksum of that module.
func (u *user) useModule(t *testing.T) {
	t.Helper()
	proxy := t.TempDir()
	release(t, program.Root(t), proxy)
	u.useGo(t, proxy)
}

// useGo gives the user a go that looks for modules in the folder proxy first, and then among the machine's downloads.
func (u *user) useGo(t *testing.T, proxy string) {
	t.Helper()
	settings := strings.Split(runIn(t, program.Root(t), os.Environ(), "go", "env", "GOMODCACHE", "GOCACHE", "GOPROXY"), "\n")
	// go asks for a module at each prefix of a package's path. With "direct" it would ask GitHub.
	upstream := strings.TrimSuffix(settings[2], ",direct")
	gopath := filepath.Join(u.home, "go")
	u.env = append(u.env, "GOPATH="+gopath, "GOMODCACHE="+filepath.Join(gopath, "mod"), "GOCACHE="+settings[1], "GOBIN=",
		"GOPROXY=file://"+proxy+",file://"+filepath.Join(settings[0], "cache", "download")+","+upstream,
		// -trimpath shares compiled packages with other module caches, and -modcacherw
		// lets the test remove its own.
		"GONOSUMDB="+module, "GOFLAGS=-trimpath -modcacherw")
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
	for _, name := range program.Files(t) {
		if !isInNestedModule(root, name) {
			add(t, w, root, name)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}

// isInNestedModule tells the files that a module proxy leaves out.
func isInNestedModule(root, name string) bool {
	for dir := filepath.Dir(name); dir != "."; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(root, dir, "go.mod")); err == nil {
			return true
		}
	}
	return false
}

// add puts a file of the checkout into the module's archive.
func add(t *testing.T, w *zip.Writer, root, name string) {
	t.Helper()
	entry, err := w.CreateHeader(&zip.FileHeader{Name: module + "@" + tag + "/" + name, Method: zip.Store})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(entry, content(t, filepath.Join(root, filepath.FromSlash(name)))); err != nil {
		t.Fatal(err)
	}
}
