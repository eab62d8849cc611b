//go:build integration && linux

package interpreter_test

import (
	"fmt"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestRemovedFilesThatAreOnlyMappedCountUnderTheSandboxsNames(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const mapRemovedFile = "f = tempfile.TemporaryFile(dir=%s); f.truncate(20 << 20); " +
		"ctypes.CDLL(None).mmap(None, 20 << 20, 1, 1, f.fileno(), None); f.close()"
	for name, folder := range map[string]string{"files": "'.'", "tmp": "os.environ['TMPDIR']", "home": "os.environ['HOME']"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, "adapter_args=preload=", "sandbox_folder_size=8MiB")
			h.run("ann", "import ctypes, os, tempfile, time; x = 1; steps = (n for n in range(99))")
			h.wantRollback(fmt.Sprintf(mapRemovedFile, folder), "sandbox_folder_size")
		})
	}
}
