//go:build integration && linux

package failover_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/integration/census"
)

// jobFault strikes, and returns when all hosts and the database run and reach each other again.
type jobFault struct {
	name        string
	strike      func(jobRound)
	mayFailJobs bool // it can end a worker, or hide the outcome of a call
}

// blow is a fault that has struck.
type blow struct {
	fault        jobFault
	outage       time.Duration // for which the victim is away
	began, ended time.Time
	hostKilled   time.Time // zero: no host was
}

// jobRound has what the seed has chosen for one fault.
type jobRound struct {
	jobSite

	load   *errands
	victim *node
	dice   *rand.Rand
	blow   *blow
}

func loneHostKill() jobFault { return jobFault{name: "a killed host", strike: jobRound.killHost} }

func faultsOfAnyHost() []jobFault {
	return []jobFault{
		{name: "a killed worker", strike: jobRound.killWorker, mayFailJobs: true},
		{name: "a killed host with its workers", strike: jobRound.killMachine, mayFailJobs: true},
		{name: "a stop", strike: func(r jobRound) { r.restartAfter(unix.SIGTERM, r.stayAway, r.victim) }},
		{name: "an upgrade", strike: func(r jobRound) { r.victim.tool("upgrade") }},
		{name: "an upgrade that changes the pool", strike: jobRound.upgradePool},
		{name: "poison jobs", strike: jobRound.poisonOnce},
		{name: "a repeating poison job", strike: jobRound.poisonRepeatedly},
		{name: "a reload", strike: func(r jobRound) { r.insist(r.victim, "reload") }},
		{name: "a drained worker", strike: jobRound.drainWorker},
	}
}

func faultsOfLoneHost() []jobFault { return append(faultsOfAnyHost(), loneHostKill()) }

func faultsOfCluster() []jobFault {
	return append(faultsOfAnyHost(),
		jobFault{name: "a killed node", strike: jobRound.killHost, mayFailJobs: true},
		jobFault{name: "a partition", strike: jobRound.partition, mayFailJobs: true},
		jobFault{name: "a pulled cable", strike: jobRound.pullCable, mayFailJobs: true},
		jobFault{name: "a node cut off from the database", strike: jobRound.cutOffDatabase},
		jobFault{name: "a crash of the database", strike: jobRound.crashDatabase},
		jobFault{name: "a failover of the database", strike: jobRound.failOverDatabase},
		jobFault{name: "a restart of PgBouncer", strike: jobRound.restartPooler},
		jobFault{name: "a drained node", strike: jobRound.drainNode},
		jobFault{name: "a deploy", strike: jobRound.deploy},
	)
}

func (r jobRound) stayAway() { pause(r.t.Context(), r.blow.outage) }

// stayCut is for a fault of the network, which does nothing if it takes no time.
func (r jobRound) stayCut() { pause(r.t.Context(), r.blow.outage+time.Second) }

func (r jobRound) killHost() {
	r.restartAfter(unix.SIGKILL, func() {
		r.blow.hostKilled = time.Now()
		r.stayAway()
	}, r.victim)
}

func (r jobRound) killMachine() {
	r.powerOff(r.victim)
	r.blow.hostKilled = time.Now()
	r.stayAway()
	r.victim.begin()
	r.victim.await()
}

// killWorker kills the live worker that has last started a job.
func (r jobRound) killWorker() {
	r.eventually("a worker that has started a job", func() bool {
		all := r.entries(r.dir)
		for _, line := range slices.Backward(r.load.readBook()) {
			if i := slices.IndexFunc(all, func(e census.Entry) bool { return e.PID == line.PID }); i >= 0 {
				r.killAll(all[i].ID)
				return true
			}
		}
		return false
	})
}

func (r jobRound) drainWorker() {
	r.eventually("a drained worker", func() bool {
		var workers []struct {
			ID string `json:"id"`
		}
		if err := json.Unmarshal([]byte(r.insist(r.victim, "workers", "-o", "json")), &workers); err != nil {
			r.t.Fatal(err)
		}
		if len(workers) == 0 {
			return false
		}
		_, err := r.victim.try("drain", workers[0].ID) // The last fault may still end it.
		return err == nil
	})
}

// partition leaves the victim its way to the database, so both sides can take jobs.
func (r jobRound) partition() {
	r.isolate(r.victim)
	r.stayCut()
	r.rejoin(r.victim)
}

func (r jobRound) pullCable() {
	r.lan.unplug(r.victim.name)
	r.stayCut()
	r.lan.plugIn(r.victim.name)
}

func (r jobRound) cutOffDatabase() {
	r.lan.cut(r.victim.name, database)
	r.stayCut()
	r.lan.mend(r.victim.name, database)
}

func (r jobRound) crashDatabase() {
	db := r.postgres
	db.do(db.primary.Crash)
	r.stayAway()
	db.do(db.primary.Up)
	db.do(db.primary.AwaitReplica)
}

// failOverDatabase loses no commit that a node has seen, so no node may pause the store. A node looks for a loss when it writes.
func (r jobRound) failOverDatabase() {
	r.postgres.do(r.postgres.primary.Crash)
	r.stayAway()
	r.postgres.promoteReplica()
	for i := range r.nodes {
		r.load.submit(r.load.add(errand{node: i, keepsToNode: true}))
	}
	var list struct {
		Paused string `json:"paused"`
	}
	if err := json.Unmarshal([]byte(r.insist(r.victim, "jobs", "--state", "running", "-o", "json")), &list); err != nil {
		r.t.Fatal(err)
	}
	if list.Paused != "" {
		r.t.Fatalf("the failover has paused the store: %s", list.Paused)
	}
}

func (r jobRound) restartPooler() {
	r.postgres.pooler.Crash()
	r.stayAway()
	r.postgres.do(r.postgres.pooler.Up)
}

// drainNode switches the machine off as soon as the drain allows that.
func (r jobRound) drainNode() {
	r.insist(r.victim, "cluster", "drain", r.victim.name)
	r.powerOff(r.victim)
	r.stayAway()
	r.victim.begin()
	r.victim.await()
	r.insist(r.victim, "cluster", "drain", r.victim.name, "--undo")
}

// deploy rolls out another version of the same pool.
func (r jobRound) deploy() {
	folder := filepath.Join(r.dir, "app")
	if err := os.MkdirAll(folder, 0o700); err != nil {
		r.t.Fatal(err)
	}
	copyFile(r.t, filepath.Join(r.dir, "errands.py"), filepath.Join(folder, "errands.py"))
	copyFile(r.t, filepath.Join("testdata", "errands.yaml"), filepath.Join(folder, "snakepit.yaml"))
	if err := os.WriteFile(filepath.Join(folder, "version"), fmt.Append(nil, r.dice.Uint64()), 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.insist(r.victim, "deploy", folder)
}
