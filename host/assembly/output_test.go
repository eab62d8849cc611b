//go:build unix

package assembly_test

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/assembly"
)

const printing = `
import logging, os
from snakepit import Adapter, tool

class Printing(Adapter):
    def setup(self):
        print("setup")

    @tool
    def here(self) -> str:
        print("x is 2")
        os.system("echo from a program")
        print("last", end="")
        return os.getcwd() + " " + os.environ["PWD"]
`

func TestWhatToolsPrintReachesTheProgramToTheLastByte(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	dir := t.TempDir()
	for _, start := range []string{"exec", "fork"} {
		out.Reset()
		sp, err := assembly.Start(t.Context(), assembly.Config{
			Adapter: write(t, printing), Workers: 1, Output: &out, Set: []string{"python=" + interpreter(t), "directory=" + dir, "start=" + start},
		})
		if err != nil {
			t.Fatal(err)
		}
		var where string
		if err := sp.Call(t.Context(), "here", nil, &where); err != nil {
			t.Error(err)
		}
		if err := sp.Close(); err != nil {
			t.Error(err)
		}
		if resolved, err := filepath.EvalSymlinks(dir); err != nil || where != resolved+" "+dir {
			t.Errorf("%s: the tool ran in %q, want %s", start, where, dir)
		}
		if got := out.String(); !strings.HasSuffix(got, "setup\nx is 2\nfrom a program\nlast") {
			t.Errorf("%s: got %q", start, got)
		}
	}
}
