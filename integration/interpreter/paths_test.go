//go:build integration && linux

package interpreter_test

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestHostToolOpensTheAbsolutePathOfACellWithHostPaths(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "host_tools=publish", "sandbox_host_paths=true")
	h.must(snakepit.Handle(t.Context(), h, "publish", func(_ context.Context, in struct{ Path string }) (string, error) {
		content, err := os.ReadFile(in.Path)
		return string(content), err
	}))
	h.run("ann", "from pathlib import Path; report = Path('report.txt').absolute(); report.write_text('total')")
	h.wantTrue("ann", "host.publish(path=str(report)) == 'total'")
}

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
