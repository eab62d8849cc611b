//go:build integration && linux

package containers_test

import (
	"fmt"
	"slices"
	"strings"
)

// container is a container of an engine, by its name or id.
type container struct {
	*engine

	name string
}

// start runs a container without capabilities and on a read-only root, until the test's end.
func (e *engine) start(args ...string) *container {
	e.Helper()
	confined := []string{"--detach", "--read-only", "--read-only-tmpfs=false", "--cap-drop=all", "--security-opt=no-new-privileges"}
	return e.adopt(e.podmanRun(slices.Concat(confined, args)...))
}

// adopt removes a container at the test's end. A failed test shows the end of its log.
func (e *engine) adopt(name string) *container {
	e.Cleanup(func() {
		if e.Failed() {
			log, err := e.try(e.enter("sh", "-c", `podman logs --tail=20 "$0" 2>&1`, name)...)
			e.Logf("%s: %v\n%s", name, err, log)
		}
		e.podman("rm", "--force", "--ignore", "--time=0", name)
	})
	return &container{engine: e, name: name}
}

func (c *container) inspect(field string) string {
	c.Helper()
	return c.podman("container", "inspect", "--format={{"+field+"}}", c.name)
}

func (c *container) runs() bool { return c.inspect(".State.Running") == "true" }

// exec wraps a command so that it runs in the container.
func (c *container) exec(command ...string) []string {
	return c.enter(append([]string{"podman", "exec", c.name}, command...)...)
}

func (c *container) snakepit(args ...string) string {
	c.Helper()
	return c.run(c.exec(append([]string{"snakepit"}, args...)...)...)
}

func (c *container) awaitCluster(nodes int) {
	c.Helper()
	c.eventually(fmt.Sprintf("%s is one of %d sound nodes", c.name, nodes), func() bool {
		out, _ := c.try(c.exec("snakepit", "cluster", "status")...)
		return strings.HasPrefix(out, fmt.Sprintf("%d of %[1]d nodes up", nodes)) && strings.Contains(out, "survives the loss")
	})
}

// stop checks that the container ends well within a minute of SIGTERM.
func (c *container) stop() {
	c.Helper()
	c.podman("stop", "--time=60", c.name)
	if code := c.inspect(".State.ExitCode"); code != "0" {
		c.Fatalf("%s has ended with the code %s", c.name, code)
	}
}
