//go:build integration && linux

package containers_test

import (
	"crypto/rand"
	"fmt"
)

const apiSocket = "unix:///run/podman.sock"

// project is packaging/compose.yaml, which Docker's Compose runs through podman's API.
type project struct {
	*engine

	dir   string
	nodes []*container
}

func newProject(e *engine) *project {
	p := &project{engine: e, dir: e.TempDir()}
	e.write(p.dir, "secrets/cluster", rand.Text()+"\n")
	e.write(p.dir, "cgroups.yaml", fmt.Sprintf("services: {n1: &in {cgroup_parent: %s}, n2: *in, n3: *in}", e.cgroup))
	e.background("podman", e.enter("setpriv", "--pdeathsig=KILL", "podman", "system", "service", "--time=0", apiSocket)...)
	e.eventually("podman's API answers", func() bool {
		_, err := e.try(p.compose("ps")...)
		return err == nil
	})
	for _, name := range []string{"n1", "n2", "n3"} {
		p.nodes = append(p.nodes, e.adopt("snakepit-"+name+"-1"))
	}
	return p
}

func (p *project) compose(args ...string) []string {
	return p.enter(append([]string{
		"env", "DOCKER_HOST=" + apiSocket, "IMAGE=tools:1",
		"docker-compose", "-f", "packaging/compose.yaml", "-f", p.dir + "/cgroups.yaml", "--project-directory", p.dir,
	}, args...)...)
}

// up starts the nodes, and runs their health checks, for which podman has no timer without systemd.
func (p *project) up() {
	p.run(p.compose("up", "--detach", "--pull=never")...)
	for _, c := range p.nodes {
		p.eventually(c.name+" is healthy", func() bool {
			_, _ = p.try(p.enter("podman", "healthcheck", "run", c.name)...)
			return c.inspect(".State.Health.Status") == "healthy"
		})
		c.awaitCluster(len(p.nodes))
	}
}

func testCompose(e *engine) {
	const n1, n2, n3 = "http://127.0.0.1:8001", "http://127.0.0.1:8002", "http://127.0.0.1:8003"
	p := newProject(e)
	p.up()
	token := e.run(p.compose("exec", "-T", "n1", "snakepit", "token", "create", "ops", "--role", "admin")...)
	e.contains(e.call(n1, token, "count"), "1")
	e.refused("401", e.curl(n1+"/v1/status")...)

	deployed := e.podmanRun("--rm", "--network=host", "--env=SNAKEPIT_TOKEN="+token, "--volume="+e.app("two", "")+":/mnt:ro",
		"tools:1", "deploy", "/mnt", "--host", n1)
	e.contains(deployed, "nodes=3/3")

	e.Log("the token, the session and the deployed version outlive all containers")
	e.run(p.compose("kill", "n1")...)
	p.nodes[1].stop()
	p.nodes[2].stop()
	e.run(p.compose("down")...)
	p.up()
	e.contains(e.call(n2, token, "count"), "2")
	e.contains(e.call(n3, token, "version"), "two")
}
