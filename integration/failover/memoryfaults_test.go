//go:build integration && linux

package failover_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// memoryFault strikes, and returns when all three nodes run and reach each other again.
type memoryFault struct {
	name   string
	strike func(round)
}

// round has what the seed has chosen for one fault.
type round struct {
	*site

	load   *tallies
	victim *node
	isLong bool // the fault lasts until all sessions have answered without the victim
	dice   *rand.Rand
}

func memoryFaults() []memoryFault {
	return []memoryFault{
		{"a killed worker", round.killWorker},
		{"a killed host", func(r round) { r.crashHost(r.victim) }},
		{"a killed host with its workers", func(r round) { r.crashMachine(r.victim) }},
		{"all hosts killed", func(r round) { r.restartAfter(unix.SIGKILL, func() {}, r.nodes...) }},
		{"all hosts killed with their workers", round.crashAllMachines},
		{"a machine lost with its disk", round.replaceMachine},
		{"a partition", round.partition},
		{"a cut between two nodes", round.cutOneLink},
		{"a kill while a checkpoint is stored", func(r round) { r.crashAt(unix.IN_CREATE, "tmp") }},
		{"a kill during a collection", func(r round) { r.crashAt(unix.IN_DELETE, "manifests", "chunks") }},
		{"a killed child that writes a checkpoint", round.killChild},
		{"a killed worker whose child writes a checkpoint", round.killParent},
		{"a full disk", round.fillDisk},
		{"a reload beside a full disk", round.reloadBesideFullDisk},
		{"a deploy beside a full disk", round.deployBesideFullDisk},
		{"a deploy", round.deploy},
	}
}

// loneMemoryFaults are the faults of a host without other nodes, where no session answers during an outage.
func loneMemoryFaults() []memoryFault {
	briefly := func(strike func(round)) func(round) {
		return func(r round) {
			r.isLong = false
			strike(r)
		}
	}
	return []memoryFault{
		{"a killed worker", round.killWorker},
		{"a killed host", briefly(func(r round) { r.crashHost(r.victim) })},
		{"a killed host with its workers", round.crashAllMachines},
		{"an orderly stop", func(r round) { r.restartAfter(unix.SIGTERM, func() {}, r.victim) }},
		{"a kill while a checkpoint is stored", briefly(func(r round) { r.crashAt(unix.IN_CREATE, "tmp") })},
		{"a kill during a collection", briefly(func(r round) { r.crashAt(unix.IN_DELETE, "manifests", "chunks") })},
		{"a killed child that writes a checkpoint", round.killChild},
		{"a killed worker whose child writes a checkpoint", round.killParent},
	}
}

// outage is the time for which the victim is away.
func (r round) outage() {
	if r.isLong {
		r.load.awaitProgress()
	}
}

func (r round) crashHost(n *node) {
	n.kill()
	r.outage()
	n.begin()
	n.await()
}

func (r round) crashMachine(n *node) {
	r.powerOff(n)
	r.outage()
	n.begin()
	n.await()
}

func (r round) crashAllMachines() {
	r.powerOff(r.nodes...)
	for _, n := range r.nodes {
		n.begin()
	}
	for _, n := range r.nodes {
		n.await()
	}
}

// replaceMachine does what the manual says for a node that is lost for good.
func (r round) replaceMachine() {
	lost, other := r.victim, r.other(r.victim)
	r.lan.unplug(lost.name)
	r.powerOff(lost)
	system(r.t, "umount", "-l", lost.storeFolder())
	if err := os.RemoveAll(lost.data); err != nil {
		r.t.Fatal(err)
	}
	lost.mountStore()
	r.load.awaitProgress()
	r.insist(other, "cluster", "remove", lost.name)
	r.lan.plugIn(lost.name)
	token := r.insist(other, "cluster", "token")
	lost.begin("--join", other.addr, "--join-token", strings.TrimSpace(token))
	lost.await()
	r.shareAuthority(other)
	r.awaitVoters()
}

func (r round) partition() {
	r.isolate(r.victim)
	pause(r.t.Context(), r.someTime())
	r.outage()
	r.rejoin(r.victim)
}

func (r round) cutOneLink() {
	other := r.other(r.victim)
	r.lan.cut(r.victim.name, other.name)
	pause(r.t.Context(), r.someTime())
	r.lan.mend(r.victim.name, other.name)
}

// someTime may be shorter or longer than a lease.
func (r round) someTime() time.Duration {
	return time.Duration(200+r.dice.IntN(2800)) * time.Millisecond
}

// killWorker kills the worker that has last run a call of some session.
func (r round) killWorker() {
	one := r.load.sessions[r.dice.IntN(len(r.load.sessions))]
	r.eventually("a worker of "+one.id, func() bool {
		r.load.judge()
		last := one.history.runs[len(one.history.runs)-1] // Only judge writes the runs.
		all := r.entries(r.dir)
		i := slices.IndexFunc(all, func(e census.Entry) bool { return e.PID == last.PID })
		if i >= 0 {
			r.killAll(all[i].ID)
		}
		return i >= 0
	})
}

// killChild kills a child in the middle of its checkpoint. The worker then stops forking for that
// session, so a reload follows.
func (r round) killChild() {
	child, worker := r.stopChild()
	n := r.named(proc.Getenv(worker.PID, "LEDGER_NODE"))
	r.killAll(child)
	r.load.awaitProgress()
	if n != nil { // The worker may have ended before.
		r.insist(n, "reload")
	}
}

func (r round) killParent() {
	child, worker := r.stopChild()
	r.killAll(worker)
	r.eventually("the end of a dead worker's child", func() bool {
		return !slices.ContainsFunc(r.entries(r.dir), func(e census.Entry) bool { return e.ID == child })
	})
}

// stopChild waits for a child that a worker has forked, and stops it with SIGSTOP.
func (r round) stopChild() (child, worker proc.ID) {
	r.eventually("a forked child", func() bool {
		workers := map[int]proc.ID{}
		for _, e := range r.entries(r.dir) {
			if e.Token != "" {
				workers[e.PID] = e.ID
			}
		}
		found, ok := r.nextChildOf(workers)
		child, worker = found.ID, workers[found.PPID]
		return ok && r.freeze(child)
	})
	return child, worker
}

// crashAt kills the first host that makes such a change in these folders of its store.
func (r round) crashAt(change uint32, folders ...string) {
	n := r.stopAtChange(change, folders)
	r.t.Logf("it's %s", n.name)
	if r.dice.IntN(2) == 0 {
		r.crashHost(n)
	} else {
		r.crashMachine(n)
	}
}

// stopAtChange stops that host with SIGSTOP, as soon as inotify reports the change.
func (r round) stopAtChange(change uint32, folders []string) *node {
	var watches []unix.PollFd
	for _, n := range r.nodes {
		fd, err := unix.InotifyInit1(unix.IN_CLOEXEC)
		if err != nil {
			r.t.Fatal(err)
		}
		defer func() { _ = unix.Close(fd) }()
		for _, folder := range folders {
			_, _ = unix.InotifyAddWatch(fd, filepath.Join(n.data, "memory", folder), change) // A new node may have no store yet.
		}
		watches = append(watches, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN})
	}
	first := -1
	r.eventually("a change in "+strings.Join(folders, " or "), func() bool {
		_, _ = unix.Poll(watches, 1000) // An interrupted poll is repeated.
		first = slices.IndexFunc(watches, func(w unix.PollFd) bool { return w.Revents != 0 })
		return first >= 0
	})
	r.nodes[first].signal(unix.SIGSTOP)
	return r.nodes[first]
}

// disturb makes a reload, some moves, or nothing.
func (r round) disturb() {
	n := r.nodes[r.dice.IntN(len(r.nodes))]
	switch r.dice.IntN(4) {
	case 0:
		r.t.Logf("a reload of %s", n.name)
		r.insist(n, "reload")
	case 1, 2:
		for _, i := range r.dice.Perm(len(r.load.sessions))[:3] {
			id := r.load.sessions[i].id
			_, err := n.try("sessions", "move", id, n.name) // The last fault may still move it.
			r.t.Logf("a move of %s to %s: %v", id, n.name, err)
		}
	}
}
