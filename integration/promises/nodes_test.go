//go:build integration && linux

package promises_test

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
)

// nodeKnobs are those of each node. Leases of 3 s outlast the stalls of a busy machine.
// A lost machine would leave its cgroups on this one.
func nodeKnobs(i int) []string {
	name := fmt.Sprint("n", i+1)
	return []string{"node=" + name, "machine_id=" + name, "timing=slow", "orphan_grace=0", "cgroups=off"}
}

// newCluster starts three nodes, each on a machine of its own, and waits until they can lose one. The first leads.
func newCluster(t *testing.T, knobs ...string) []*host {
	t.Helper()
	launch := func(i int, flags ...string) *host {
		own := set("adapter=tools.py", "pool_size=1", "cluster_listen=127.0.0.1:0")
		return launchNode(t, newMachine(t), slices.Concat(own, set(nodeKnobs(i)...), set(knobs...), flags)...)
	}
	first := launch(0)
	first.awaitReady(t)
	join := []string{"--join", first.ready.Address, "--join-token", first.snakepit(t, "cluster", "token", "--uses", "2")}
	nodes := []*host{first, launch(1, join...), launch(2, join...)}
	nodes[1].awaitReady(t)
	nodes[2].awaitReady(t)
	awaitMembers(t, nodes, 3)
	return nodes
}

// launchNode starts a host that the end of the test kills. Its workers must then end by themselves.
func launchNode(t *testing.T, m *machine, flags ...string) *host {
	t.Helper()
	h := m.launch(t, flags...)
	t.Cleanup(func() { h.process.Signal(syscall.SIGKILL) }) // The last nodes of a cluster would wait for a majority.
	return h
}

// awaitMembers waits until each node sees all nodes up, and so many voters among them.
func awaitMembers(t *testing.T, nodes []*host, voters int) {
	t.Helper()
	for _, h := range nodes {
		eventually(t, "all nodes are up, and enough of them vote", func() bool {
			status, _ := h.ClusterStatus(t.Context()) // Without an answer it counts none.
			up, voting := 0, 0
			for _, node := range status.GetNodes() {
				if node.GetStatus() == "up" {
					up++
				}
				if node.GetVoter() {
					voting++
				}
			}
			return up == len(nodes) && voting == voters
		})
	}
}

// takeSession makes this node the owner of the only session.
func (h *host) takeSession(t *testing.T) {
	t.Helper()
	if session := h.session(t); session.GetNode() != h.ready.Node {
		_, err := h.MoveSession(t.Context(), session.GetId(), h.ready.Node)
		must(t, err)
	}
}

// awaitNewOwner waits until this node knows that the only session has left its former owner.
func (h *host) awaitNewOwner(t *testing.T, former *host) {
	t.Helper()
	eventually(t, "the session has a new owner", func() bool {
		all, err := h.Sessions(t.Context(), "")
		return err == nil && len(all) == 1 && all[0].GetNode() != "" && all[0].GetNode() != former.ready.Node
	})
}
