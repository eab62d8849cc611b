//go:build integration && linux

package containers_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// release is the installed chart, with one session that counts through all that happens to it.
type release struct {
	*kubelet

	token     string
	authority string // the file with the first pod's http-ca.crt, which must hold for all later pods
	calls     int
}

func testChart(e *engine) {
	c := &release{kubelet: newKubelet(e)}
	e.refused("violates PodSecurity", c.in("kubectl", "run", "unrestricted", "--image=tools:1")...)
	c.install()
	c.upgrade()
	c.rollBack()
	c.evictAndLoseVolume()
	c.scale()
}

// count calls a ready pod, and checks that the session has lost no write.
func (c *release) count() {
	c.Helper()
	for _, p := range c.running {
		if p.ready != "True" {
			continue
		}
		c.calls++
		if got := c.call(strings.Replace(p.url("http"), "http:", "https:", 1), c.token, "count", "--cacert", c.authority); got != strconv.Itoa(c.calls) {
			c.Fatalf("the session counts %s, want %d", got, c.calls)
		}
		return
	}
	c.Fatal("no pod is ready")
}

func (c *release) rollOut(replicas int) {
	c.Helper()
	c.eventually("the rollout has ended", func() bool {
		done := c.settled(replicas)
		c.count()
		return done
	})
	c.settle(replicas)
}

func (c *release) install() {
	c.helm("--set=image=tools:1")
	c.eventually("three pods are admitted", func() bool {
		c.syncPods()
		return len(c.running) == 3
	})
	for _, p := range c.running { // their service's name doesn't resolve yet
		c.eventually("a pod that waits is live", func() bool { return c.passes(p, p.Spec.Containers[0].LivenessProbe) })
		if c.passes(p, p.Spec.Containers[0].ReadinessProbe) {
			c.Fatal("a pod is ready without a cluster")
		}
	}
	c.settle(3)
	c.token = c.running["snakepit-0"].container.snakepit("token", "create", "shop")
	c.authority = c.write(c.TempDir(), "http-ca.crt", c.run(c.running["snakepit-0"].container.exec("cat", "/var/lib/snakepit/data/http-ca.crt")...))
	c.eventually("the service has all pods", func() bool { return len(c.endpoints("snakepit")) == 3 })
}

// addImage adds a copy of the first image, whose tools a script of sed has changed.
func (c *release) addImage(name, script string) {
	dir := c.TempDir()
	c.write(dir, "Dockerfile", "FROM tools:1\nCOPY tools.py .\n")
	c.write(dir, "tools.py", c.engine.podmanRun("--rm", "--network=none", "--entrypoint=sed", "tools:1", script, "tools.py"))
	c.engine.podman("build", "--pull=never", "-t", name, dir)
}

func (c *release) upgrade() {
	c.addImage("tools:2", `s/"one"/"two"/`)
	secret := c.get("secret/snakepit-cluster", "{.data.secret}")
	c.helm("--set=image=tools:2")
	if c.get("secret/snakepit-cluster", "{.data.secret}") != secret {
		c.Fatal("the upgrade has changed the secret")
	}
	c.rollOut(3)
	for _, p := range c.running {
		c.contains(p.container.snakepit("call", "version"), "two")
	}
}

func (c *release) rollBack() {
	c.addImage("tools:broken", "$a import time; time.sleep(3); import missing")
	c.helm("--set=image=tools:broken")
	c.eventually("the broken image has failed", func() bool {
		c.settled(3)
		c.count()
		return len(c.running) == 3 && !c.running["snakepit-2"].container.runs()
	})
	c.run(c.in("helm", "rollback", "snakepit")...)
	c.rollOut(3)
}

func (c *release) evictAndLoseVolume() {
	c.kubectl("wait", "pdb/snakepit", "--for=jsonpath={.status.disruptionsAllowed}=1")
	c.run(c.eviction("snakepit-0")...)
	c.refused("disruption budget", c.eviction("snakepit-1")...)
	delete(c.claims, "data-snakepit-0")
	c.rollOut(3)
}

func (c *release) scale() {
	c.helm("--set=replicas=5")
	c.rollOut(5)
	for _, name := range []string{"snakepit-4", "snakepit-3"} {
		leaving := c.running[name].container
		_, err := c.try(leaving.exec("snakepit", "cluster", "leave")...)
		c.Logf("%s leaves: %v", name, err) // the command may end with its container
		c.eventually(name+" has ended", func() bool { return !leaving.runs() })
	}
	c.helm("--set=replicas=3")
	c.rollOut(3)
	c.Logf("after %d calls: %s", c.calls, c.running["snakepit-0"].container.snakepit("cluster", "status"))
}

const ownValues = `image: tools:1
replicas: 9
existingSecret: mine
knobs:
  queue_size: 1000000
  auto_prefetch: false
  inherit_env: [A, "B_*"]
  env: {GREETING: "a, b"}
  pools: {ml: {pool_size: 7}}
`

func testValues(e *engine) {
	r := e.rig
	values := r.write(r.TempDir(), "values.yaml", ownValues)
	r.run("helm", "lint", "--strict", "packaging/chart", "-f", values)
	for value, why := range map[string]string{"image=": "packaging/Dockerfile", "replicas=14": "replicas", "replicaCount=5": "replicaCount", "knobs.join=a": "knobs.join"} {
		r.refused(why, "helm", "template", "packaging/chart", "-f", values, "--set", value)
	}
	rendered := r.run("helm", "template", "packaging/chart", "-f", values)
	r.contains(rendered, "secretName: mine")
	if strings.Contains(rendered, "kind: Secret") {
		r.Error("the chart makes a secret beside the user's")
	}
	config := r.write(r.TempDir(), "snakepit.yaml", "pools: {ml: {adapter: tools.py}}\n")
	show := []string{"--rm", "--network=none", "--volume=" + config + ":/app/snakepit.yaml:ro", "tools:1", "config", "show", "-c", "snakepit.yaml"}
	for _, quoted := range regexp.MustCompile(`"--set=.*`).FindAllString(rendered, -1) {
		var flag string
		r.decode(quoted, &flag)
		show = append(show, flag)
	}
	shown := e.podmanRun(show...)
	for _, want := range []string{"bootstrap_expect: 7", "queue_size: 1000000", "auto_prefetch: false", "B_*", "a, b", "pool_size: 7"} {
		r.contains(shown, want)
	}
}

func TestUpgradeOfAPlainReleaseNeedsAChoice(t *testing.T) {
	slow.System(t)
	useTools(t)
	t.Setenv("HOME", t.TempDir())
	k := rig{t}.newNetwork().newKubernetes()
	k.helm("--set=image=tools:1,knobs.http_plain=true")
	k.refused("knobs.http_plain=true", k.in("helm", "upgrade", "snakepit", "packaging/chart", "--reset-values", "--set=image=tools:2")...)
	for _, values := range []string{"knobs.http_tls_auto=true", "replicas=3"} {
		k.contains(k.run(k.in("helm", "upgrade", "snakepit", "packaging/chart", "--reset-values", "--set=image=tools:2,"+values)...), "http-ca.crt")
		k.contains(k.get("statefulset/snakepit", "{.spec.template.spec.containers[0].args}"), "--set=http_tls_auto=true")
	}
}
