//go:build integration && unix

package install_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestPythonPackagesMakeAFirstCall(t *testing.T) {
	slow.Test(t)
	platform := runtime.GOOS + "/" + runtime.GOARCH
	dist := filepath.Join(t.TempDir(), "dist")
	makeDist(t, dist, platform)
	t.Parallel() // not before: the other tests find in Go's cache what this has compiled

	withProgram := newUser(t)
	env := withProgram.newEnvironment(t, only(t, dist, "*_*-none-m*.whl"))
	snakepit := filepath.Join(env, "bin", "snakepit")
	withProgram.wantFirstCall(t, snakepit, env)
	wantReleaseOf(t, dist, withProgram.run(t, snakepit, "version"))

	for name, requirement := range map[string]string{
		"source":  only(t, dist, "*.tar.gz"),
		"git URL": "git+file://" + repository(t) + "#subdirectory=python",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newUser(t)
			env := u.linkedEnvironment(t)
			u.run(t, ciPython(t), "install", env, requirement)
			if _, err := os.Stat(filepath.Join(env, "bin", "snakepit")); err == nil {
				t.Error("it brought a program, which can't be built from Python's source alone")
			}
			u.wantFirstCall(t, copied(t, u, snakepit), env)
		})
	}
	t.Run("the same again", func(t *testing.T) {
		t.Parallel()
		again := filepath.Join(t.TempDir(), "again")
		makeDist(t, again, platform)
		if first, second := sums(t, dist), sums(t, again); first != second {
			t.Errorf("two builds of one commit differ:\n%s\n%s", first, second)
		}
	})
}

func makeDist(t *testing.T, folder, platform string) {
	t.Helper()
	runIn(t, program.Root(t), os.Environ(), "make", "dist", "DIST="+folder, "PLATFORMS="+platform)
}

// only is the one file of a folder that fits.
func only(t *testing.T, folder, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(folder, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s: %q, %v; want one", pattern, found, err)
	}
	return found[0]
}

// wantReleaseOf checks that the program says the version in its package's name.
func wantReleaseOf(t *testing.T, dist, printed string) {
	t.Helper()
	name := filepath.Base(only(t, dist, "*.tar.gz"))
	release := strings.TrimSuffix(strings.TrimPrefix(name, "snakepit_sdk-"), ".tar.gz")
	if !strings.HasPrefix(printed, "snakepit "+release+" ") {
		t.Errorf("the program of %s says %q", name, printed)
	}
}

// repository is one with the checkout's files in a single commit. The checkout itself may be shallow
// or another user's, and such a one can't be cloned as pip does it.
func repository(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	list := filepath.Join(t.TempDir(), "files")
	write(t, list, strings.Join(program.Files(t), "\x00"))
	runIn(t, program.Root(t), os.Environ(), "bash", "-c", `
set -euo pipefail
tar --null -c -T "$2" | tar -x -C "$1"
cd "$1"
git init --quiet
git add --all
git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit --quiet --message=release`, "bash", folder, list)
	return folder
}

// copied puts the program where no Python environment is around it.
func copied(t *testing.T, u *user, snakepit string) string {
	t.Helper()
	alone := filepath.Join(u.home, "snakepit")
	u.run(t, "cp", snakepit, alone)
	return alone
}

func sums(t *testing.T, folder string) string {
	t.Helper()
	entries, err := os.ReadDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(folder, entry.Name()))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = fmt.Fprintf(&all, "%x %s\n", sha256.Sum256(content), entry.Name())
	}
	return all.String()
}
