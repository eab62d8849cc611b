//go:build integration && linux

package containers_test

import (
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// The subtests share the image tools:1, whose build takes a minute.
func TestPackagingRunsInContainers(t *testing.T) {
	slow.System(t)
	installed := useTools(t)
	e := rig{t}.newEngine()
	bases := e.newBases()
	bases.addGo("golang:1.26")
	bases.addPython("python:3.13-slim", filepath.Join(installed, "python"))
	bases.build(".", "-f", "packaging/Dockerfile", "--build-context", "app="+e.app("one", "iniconfig"), "-t", "tools:1", ".")
	t.Setenv("HOME", t.TempDir()) // the tools must not find the user's clusters or settings

	t.Run("image", func(t *testing.T) { testImage(e.on(rig{t})) })
	t.Run("interpreter", func(t *testing.T) { testInterpreter(e.on(rig{t})) })
	t.Run("compose", func(t *testing.T) { testCompose(e.on(rig{t})) })
	t.Run("chart", func(t *testing.T) { testChart(e.on(rig{t})) })
	t.Run("values", func(t *testing.T) { testValues(e.on(rig{t})) })
}

// testImage runs the image by itself, as a user whom it doesn't know. That host opens no port, and has the
// machine's network, so that a deploy can install a package.
func testImage(e *engine) {
	c := e.online().start("--network=host", "--user=54321:0", "--passwd=false", "--tmpfs=/tmp:exec,mode=1777",
		"--volume="+e.folder("0:0", "2775")+":/var/lib/snakepit", "--volume="+e.app("two", "six")+":/mnt:ro", "tools:1")
	c.snakepit("status", "--wait", "2m")
	e.refused("Read-only file system", c.exec("touch", "/app/file")...)
	e.contains(e.run(c.exec("cat", "/proc/1/status")...), "CapBnd:\t0000000000000000")
	e.contains(c.snakepit("call", "version"), "one")
	c.snakepit("deploy", "/mnt")
	e.contains(c.snakepit("call", "version"), "two")
	c.snakepit("deploy", "--remove")
	e.contains(c.snakepit("call", "version"), "one")
	c.stop()
}

// testInterpreter runs the sandbox under the engine's filter of system calls, with the manual's limits of memory.
func testInterpreter(e *engine) {
	config := e.write(e.TempDir(), "snakepit.yaml", "adapter: builtin:interpreter\nlimit_memory: 256MiB\n")
	c := e.start("--network=none", "--memory=512m", "--tmpfs=/tmp:exec,mode=1777", "--volume=/var/lib/snakepit",
		"--volume="+config+":/app/snakepit.yaml:ro", "tools:1")
	cell := func(code string) string { return c.snakepit("call", "run", "code="+code, "--session=ann") }
	c.snakepit("status", "--wait", "2m")
	e.contains(e.run(c.exec("cat", "/proc/1/status")...), "Seccomp:\t2")
	cell("x = 6")
	e.contains(cell("open('/app/tools.py')"), "can read few other paths")
	e.contains(cell("b'x' * (1 << 30)"), "MemoryError")
	e.contains(cell("x * 7"), `"value": "42"`)
	c.stop()
}
