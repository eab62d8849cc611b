//go:build integration && linux

package formation_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// newClient makes a client's certificate on a machine, and returns a check that it opens another machine's port.
func newClient(by *machine) (calls func(at *machine)) {
	by.run("cluster", "init-tls", "--client", "reports")
	dir := by.data + "-client"
	by.r.check(os.Rename(filepath.Join(by.data, "tls", "clients", "reports"), dir))
	return func(at *machine) {
		by.r.Helper()
		_, err := command("call", "count", "--session", "reports", "--host", at.address.String()+":7070", "--set", "tls_dir="+dir)
		by.r.check(err)
	}
}

func TestOneFileFormsAClusterWhoseSecretCanBeRotated(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, 3)
	old := r.newSecret()
	r.form(r.machines...)
	var clients []func(*machine)
	for _, m := range r.machines {
		clients = append(clients, newClient(m))
	}
	current := r.newSecret()
	late := r.add()
	publish(r.machines...)
	late.start("--set", "cluster_secret_file="+old)
	late.waits("has a different cluster secret")
	r.machines[0].says("a node with a wrong secret was refused")
	r.check(os.Remove(old))
	r.check(os.Symlink(current, old))
	r.oneCluster(r.machines...)
	for _, calls := range clients {
		calls(late)
	}
}

func TestMoreNodesThanExpectedWithPartialNamesFormOneCluster(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, 6)
	publish(r.machines[:3]...)
	publish(r.machines[3:]...)
	r.machines[2].sees(r.machines[:4]...) // the only tie between the halves
	for _, m := range r.machines {
		m.start()
	}
	r.oneCluster(r.machines...)
}

func TestNodesThatAreKilledWhileTheyFoundGoOn(t *testing.T) {
	slow.System(t)
	t.Parallel()
	for _, file := range []string{"founding.json", "raft.db"} {
		r := newRig(t, 3)
		publish(r.machines...)
		for _, m := range r.machines {
			m.start()
		}
		r.eventually("two nodes have "+file, func() bool {
			found, _ := filepath.Glob(filepath.Join(r.dir, "*", "*", file))
			return len(found) >= 2
		})
		for _, m := range r.machines {
			m.kill()
			m.address = newAddress()
		}
		r.form(r.machines...)
	}
}

func TestTwoEmptyNodesWaitUntilTheThirdIsRecovered(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, 3)
	r.form(r.machines...)
	survivor := r.machines[0]
	survivor.counts("s", 1)
	r.machines[1].loseDisk()
	r.machines[2].loseDisk()
	r.add() // so the empty nodes are as many as bootstrap_expect
	empty := r.machines[1:]
	publish(r.machines...)
	for _, m := range empty {
		m.start()
	}
	for _, m := range empty {
		m.waits("snakepit cluster recover")
	}
	survivor.kill()
	for _, m := range empty {
		m.waits("has the cluster")
	}
	survivor.run("cluster", "recover", "--yes")
	survivor.start()
	r.oneCluster(r.machines...)
	empty[0].counts("s", 2)
}

func TestClusterFromOneFileOutlivesNewAddressesANewAuthorityAndARestore(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, 3)
	first := r.machines[0]
	r.form(r.machines...)
	first.counts("s", 1)
	for _, m := range r.machines {
		m.kill()
		m.address = newAddress()
		r.check(os.RemoveAll(filepath.Join(m.data, "tls")))
	}
	r.form(r.machines...)
	first.counts("s", 2)

	backup := filepath.Join(r.dir, "backup")
	first.run("cluster", "backup", backup)
	first.loseDisk()
	first.run("cluster", "restore", backup)
	first.start()
	first.waits("would be a second cluster")
	first.kill()
	r.machines[1].loseDisk()
	r.machines[2].loseDisk()
	r.form(r.machines...)
	r.machines[1].counts("s", 3)
}

func TestSecondClusterAndSecondNameAreRefused(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, 3)
	one, other, late := r.machines[0], r.machines[1], r.machines[2]
	for _, m := range r.machines[:2] {
		publish(m)
		m.start("--set", "bootstrap_expect=1")
		m.says(readyLine)
	}
	publish(r.machines...)
	late.start("--set", "node="+one.name)
	late.waits("a second cluster answers")
	r.eventually("the status warns", func() bool { return strings.Contains(one.run("cluster", "status"), "a second cluster answers") })
	other.kill()
	late.waits("a living member has the name")
}

func TestClusterThatWasSetUpWithTokensTakesTheOneFile(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, 3)
	r.configure("")
	first := r.machines[0]
	calls := newClient(first) // it makes the authority too
	var join []string
	for _, m := range r.machines {
		m.start(append(join, "--cluster-listen", m.address.String(), "--tls-dir", filepath.Join(m.data, "tls"))...)
		m.says(readyLine)
		join = []string{"--join", first.address.String(), "--join-token", first.run("cluster", "token")}
	}
	id := r.oneCluster(r.machines...)
	r.configure(oneFile)
	publish(r.machines...)
	for i, m := range r.machines {
		m.counts("s", i+1)
		m.kill()
		m.start()
		r.oneCluster(r.machines...)
	}
	r.eventually("all have the authority's key", func() bool {
		found, _ := filepath.Glob(filepath.Join(r.dir, "*", "tls", "ca-key.pem"))
		return len(found) == 3
	})
	first.loseDisk()
	first.start()
	if now := r.oneCluster(r.machines...); now != id {
		t.Errorf("cluster %s has become %s", id, now)
	}
	first.counts("s", 4)
	calls(first)
}

func TestStatusPromisesNothingWhileFollowersCannotReachEachOther(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, 3)
	r.form(r.machines...)
	at := r.leaderAt(r.machines[0])
	route := func(verb string) {
		r.check(shell(fmt.Sprintf("nsenter --net --target %d ip route %s blackhole %s", r.machines[(at+1)%3].host.Process.Pid, verb, r.machines[(at+2)%3].address)))
	}
	route("add")
	r.eventually("the leader's status tells", func() bool {
		text := r.machines[at].run("cluster", "status")
		return strings.Contains(text, "survives no further loss") && strings.Contains(text, "can't reach")
	})
	route("delete")
	r.oneCluster(r.machines...)
}

func TestMembersMayGetEachOthersAddresses(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, 3)
	r.form(r.machines...)
	a, b, c := r.machines[0], r.machines[1], r.machines[2]
	for round := range 2 {
		for _, m := range r.machines {
			m.kill()
		}
		a.address, b.address, c.address = b.address, c.address, a.address
		a.start()
		b.start()
		r.eventually("two nodes serve without the third", func() bool {
			text, _ := a.try("cluster", "status")
			return strings.HasPrefix(text, "2 of 3 nodes up") && !strings.Contains(text, "no lease") && strings.Contains(b.log(), readyLine)
		})
		b.counts("s", round+1)
		c.start()
		r.oneCluster(r.machines...)
	}
}
