//go:build integration && linux

package promises_test

import (
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestFailoverLosesNoAcknowledgedWriteAndLeavesNoProcess(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t)
	leader, ann := nodes[0], snakepit.Session("ann")
	call[[]int](t, leader, "record", args{"number": 0}, ann)
	leader.takeSession(t)
	status, err := leader.Status(t.Context())
	must(t, err)
	asOperator := client.WithTLS(program.OperatorTLS(t, filepath.Join(status.GetDataDir(), "tls")))
	sp := dial(t, nodes[0].ready.Address+","+nodes[1].ready.Address+","+nodes[2].ready.Address, asOperator)
	const writes = 10
	var beforeKill, afterKill atomic.Int32
	var isKilled atomic.Bool
	writer := begin(t, func() ([]int, error) {
		var acknowledged []int
		for number := 1; afterKill.Load() < writes && t.Context().Err() == nil; number++ {
			answers := &beforeKill
			if isKilled.Load() {
				answers = &afterKill
			}
			if _, err := try[[]int](t, sp, "record", args{"number": number}, ann); err != nil {
				continue // The kill may fail a write.
			}
			acknowledged = append(acknowledged, number)
			answers.Add(1)
		}
		return acknowledged, nil
	})
	eventually(t, "writes are acknowledged", func() bool { return beforeKill.Load() >= writes })

	leader.kill(t)
	isKilled.Store(true)
	eventually(t, "the session answers again", func() bool { return afterKill.Load() == writes })
	acknowledged, err := writer()
	must(t, err)

	stored := call[[]int](t, sp, "record", args{"number": -1}, ann)
	for _, number := range acknowledged {
		if !slices.Contains(stored, number) {
			t.Errorf("write %d was acknowledged, and is lost", number)
		}
	}
	want(t, "the writes, without repeats", len(slices.Compact(slices.Clone(stored))), len(stored))
	leader.wantNoProcess(t)
}

// tickForEver starts a call in the session ann that appends the line "old" to a file until it's stopped.
func tickForEver(t *testing.T, owner *host) (path string, result func() (any, error)) {
	t.Helper()
	note(t, owner, "ann", "a")
	owner.takeSession(t)
	path = filepath.Join(t.TempDir(), "ticks")
	result = begin(t, func() (any, error) {
		return try[any](t, owner, "tick", args{"path": path, "line": "old", "times": 1 << 40}, snakepit.Session("ann"), snakepit.Timeout(time.Hour))
	})
	eventually(t, "the tool runs", func() bool { return len(lines(path)) > 0 })
	return path, result
}

// The owner's host is stopped, so the others hear nothing of it. Its worker isn't stopped.
func TestSessionHasOneOwnerWhenTheOthersLoseTouchWithItsNode(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, "stop_after=1h")
	owner, other := nodes[2], nodes[0]
	path, result := tickForEver(t, owner)

	owner.process.Signal(syscall.SIGSTOP)
	other.awaitNewOwner(t, owner)
	call[any](t, other, "tick", args{"path": path, "line": "new", "times": 50}, snakepit.Session("ann"))
	moved := note(t, other, "ann", "b")
	owner.process.Signal(syscall.SIGCONT)

	if _, err := result(); err == nil || !errdefs.MayHaveRun(err) {
		t.Errorf("the old owner's call gives %v, want an error that says that it may have run", err)
	}
	ticks := lines(path)
	if slices.Contains(ticks[slices.Index(ticks, "new"):], "old") {
		t.Error("the old owner's worker has run after the new owner's had begun")
	}
	var through notes
	eventually(t, "the old owner passes calls on", func() bool {
		var err error
		through, err = try[notes](t, owner, "note", args{"words": []string{}}, snakepit.Session("ann"))
		return err == nil
	})
	through.want(t, "a", "b")
	want(t, "the worker that the old owner's callers reach", through.PID, moved.PID)
}

// The two other hosts are stopped, so the owner hears nothing of them.
func TestNodeThatIsCutOffStopsServingItsSessions(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, "pool_size=2")
	owner := nodes[2]
	_, result := tickForEver(t, owner)

	nodes[0].process.Signal(syscall.SIGSTOP)
	nodes[1].process.Signal(syscall.SIGSTOP)
	_, err := result()
	wantReason(t, err, errdefs.Fenced)
	_, err = try[notes](t, owner, "note", args{"words": []string{"refused"}}, snakepit.Session("ann"))
	wantReason(t, err, errdefs.NoQuorum)
	want(t, "a call without a session", call[int](t, owner, "add", args{"a": 1, "b": 2}), 3)
}

func TestCallWithAnIDRunsOnceThroughTheLossOfItsMachine(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t)
	finished, running := newGate(t), newGate(t)
	finished.open(t)
	first := call[int](t, nodes[2], "hold", finished.args(), snakepit.CallID("finished"))
	for _, node := range nodes {
		want(t, "the repeat on each node", call[int](t, node, "hold", finished.args(), snakepit.CallID("finished")), first)
	}
	running.hold(t, nodes[2], snakepit.CallID("running"))

	lost := slices.IndexFunc(nodes, func(node *host) bool { // A node may pass a call with an id on.
		return slices.ContainsFunc(node.processes(t), func(process census.Entry) bool { return process.PID == running.worker(t) })
	})
	if lost < 0 {
		t.Fatal("no machine has the worker that runs the call")
	}
	nodes[lost].lose(t)
	nodes = slices.Delete(nodes, lost, lost+1)
	for _, node := range nodes {
		eventually(t, "the others know of the loss", func() bool {
			status, _ := node.ClusterStatus(t.Context()) // Without an answer it has no nodes.
			return slices.ContainsFunc(status.GetNodes(), func(n *snakepitv1.ClusterNode) bool { return n.GetStatus() == "down" })
		})
	}
	running.open(t)
	var repeats []func() (int, error)
	for _, node := range nodes {
		for id, g := range map[string]gate{"finished": finished, "running": running} {
			repeats = append(repeats, begin(t, func() (int, error) { return try[int](t, node, "hold", g.args(), snakepit.CallID(id)) }))
		}
	}
	for _, repeat := range repeats {
		if _, err := repeat(); err != nil {
			wantReason(t, err, errdefs.OutcomeUnknown)
		}
	}
	want(t, "the runs of the call that had finished", finished.runs(), 1)
	want(t, "the runs of the call that was running", running.runs(), 1)
}

func TestDeployBringsCodeToAllNodesAndCanBeRolledBack(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t)
	wantVersion := func(version string) {
		t.Helper()
		for _, node := range nodes {
			want(t, "a node's code", call[string](t, node, "version", nil), version)
		}
	}
	note(t, nodes[1], "ann", "a")
	nodes[0].write(t, "app/tools.py", tools(t, "deployed"))
	nodes[0].write(t, "app/snakepit.yaml", "adapter: tools.py\n")

	nodes[0].snakepit(t, "deploy", "app")
	wantVersion("deployed")
	note(t, nodes[1], "ann", "b").want(t, "a", "b")

	nodes[2].snakepit(t, "deploy", "--rollback")
	wantVersion("first")
	note(t, nodes[1], "ann").want(t, "a", "b")
}

func TestSevenHostsFormAClusterFromOneFile(t *testing.T) {
	t.Parallel()
	var addresses []string
	for range 7 {
		addresses = append(addresses, program.FreeAddress(t))
	}
	var nodes []*host
	for i, address := range addresses {
		m := newMachine(t)
		m.write(t, "secret", "the same on all seven machines\n")
		m.write(t, "snakepit.yaml", "adapter: tools.py\npool_size: 1\nbootstrap_expect: 7\ncluster_secret_file: secret\njoin: ["+strings.Join(addresses, ", ")+"]\n")
		nodes = append(nodes, launchNode(t, m, append(set(nodeKnobs(i)...), "-c", "snakepit.yaml", "--cluster-listen", address)...))
	}
	for _, node := range nodes {
		node.awaitReady(t)
	}
	awaitMembers(t, nodes, 5)

	for i, node := range nodes {
		want(t, "the writes of one session through each node", len(call[[]int](t, node, "record", args{"number": i}, snakepit.Session("ann"))), i+1)
	}
}
