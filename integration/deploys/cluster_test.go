//go:build integration && linux

package deploys_test

import (
	"os"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestRolloutEndsTheSameOnAllNodes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	nodes := s.threeNodes("--set=pool_size=2")
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.want("deploy "+s.code("one", ""), "exit 0…nodes=3/3")
	n2.want("cluster status", "on n1…on n2…on n3…version 1")
	allHold := func(name string) {
		s.eventually("all nodes try the version", func() bool { return len(s.glob(name+"-n?")) == 3 })
	}

	t.Log("a version that passes all trials, and fails in the middle of the last node's switch")
	late := s.code("late", "starts(); assert sum(f.stat().st_size for f in site.glob('starts-late-*')) < 9")
	n2.want("deploy "+late, "exit 1…runs version 2…version 1 stays")
	s.has(settled(nodes...), "one")
	s.has(s.versionsOfWorkers(), "one…!late")

	t.Log("a second deploy is refused, and a rollback cancels the first")
	first := s.begin(n1.command("deploy", s.code("stuck", "hold('never')")))
	allHold("never")
	n2.want("deploy "+s.code("two", "hold('go')"), "exit 1…conflict…version 3")
	n3.want("deploy --rollback", "exit 0…cancelled version=3")
	s.has(first(), "exit 1…cancelled version 3")

	t.Log("the command is interrupted, and the node that took the upload is killed")
	cmd := n1.command("deploy", "two")
	interrupted := s.begin(cmd)
	allHold("go")
	s.check(cmd.Process.Signal(os.Interrupt))
	s.has(interrupted(), "version 4 goes on")
	n1.kill()
	s.write("go", "")
	n2.want("deploy two", "exit 0…n1: is down…version=4…nodes=2/3")
	n1.start()
	n1.want("call version", "exit 0\ntwo")

	t.Log("a new node's first answer is the deployed version's")
	n4 := s.member("n4", n2, s.code("own", "")+"/snakepit.yaml")
	n4.want("call version", "exit 0\ntwo")
	n4.want("deploy --rollback", "exit 0…nodes=4/4")
	s.has(settled(n1, n2, n3, n4), "one")

	t.Log("a node without a majority starts with what it ran last")
	for _, n := range []*node{n1, n2, n3, n4} {
		n.kill()
	}
	n4.start()
	n4.want("call version", "exit 0\none")
	n4.want("deploy two", "!exit 0…no_quorum")
}

func TestDeployFromAnotherMachineNeedsAnOperatorsCertificate(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	run := func(line string) string { return s.begin(s.command(strings.Fields(line)...))() }
	for _, flags := range []string{"", "--client shop", "--operator ann"} {
		s.has(run("cluster init-tls --dir tls "+flags), "exit 0")
	}
	n1 := s.member("n1", nil, "--tls-dir=tls")
	n2 := s.member("n2", n1, "--tls-dir=tls2")
	deploy := "deploy " + s.code("one", "") + " --host " + n1.address + "," + n2.address + " --set tls_dir=tls/clients/"
	s.has(run(deploy+"shop"), "exit 1…permission_denied")
	s.has(run(deploy+"ann"), "exit 0…nodes=2/2")
	n2.want("deploy history", "ann")
}

func TestSessionsOfAPoolThatOneNodeRemovesMoveToAnother(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	file := s.code("own", "") + "/snakepit.yaml"
	n1 := s.member("n1", nil, file)
	n2 := s.member("n2", n1, file)
	n2.want("call count --session s", "exit 0\n1")
	s.write(file, "# no pools\n")
	n2.want("reload --config", "exit 0…there -> gone")
	n2.want("call count --session s", "exit 0\n2")
	n2.want("call version", "exit 0\nown")
}

func TestNodeThatCannotSwitchBackForwardsItsCalls(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	first := s.member("n1", nil)
	nodes := []*node{first, s.member("n2", first)}
	first.want("deploy "+s.code("one", "assert not (site / f'spoiled-{node}').exists()"), "exit 0")
	onlyOneSwitches := "if starts() > 1: (site / 'switched').mkdir(); (site / f'spoiled-{node}').touch()"
	first.want("deploy "+s.code("two", onlyOneSwitches), "exit 1…version 1 stays…can't run the version in force")
	for _, n := range nodes {
		n.want("call version", "exit 0\none")
	}
	s.check(os.Remove(s.glob("spoiled-*")[0]))
	s.has(settled(nodes...), "one")
}
