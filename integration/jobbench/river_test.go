//go:build integration && linux

package jobbench_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// newRiver starts the program of testdata/river. It uses SQLite unless it has a URL.
func newRiver(b *testing.B, url string) runner {
	b.Helper()
	folder := b.TempDir()
	build := exec.CommandContext(b.Context(), "go", "build", "-C", "testdata/river", "-o", folder, ".")
	build.Stderr = os.Stderr
	must(b, build.Run())
	cmd := exec.CommandContext(context.WithoutCancel(b.Context()), filepath.Join(folder, "river"), strconv.Itoa(submitters), cmp.Or(url, filepath.Join(folder, "river.db")))
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	must(b, err)
	out, err := cmd.StdoutPipe()
	must(b, err)
	must(b, cmd.Start())
	b.Cleanup(func() { must(b, cmp.Or(in.Close(), cmd.Wait())) })
	return func(n int) (seconds float64) {
		_, err := fmt.Fprintln(in, n)
		must(b, err)
		_, err = fmt.Fscanln(out, &seconds)
		must(b, err)
		return seconds
	}
}
