//go:build integration && linux

package failover_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// The tests of this file submit 20 stored jobs around each fault. No job may vanish, start early or before those that it needs, overtake one of its
// session, or run twice unless it's idempotent. A job may fail only in a fault that is marked mayFailJobs,
// or in the worker that a poison job kills. jobmodel_test.go has the rules. Plain callers must never find the breaker open,
// and a declared schedule must keep its times.

func TestJobsOnSQLiteOutliveFaults(t *testing.T) {
	slow.Test(t)
	faults := faultsOfLoneHost()
	startLoneHost(t).strikeJobs(t, faults, len(faults))
}

func TestJobsOnSQLiteAllSucceedWhenOnlyTheHostIsKilled(t *testing.T) {
	slow.Test(t)
	startLoneHost(t).strikeJobs(t, []jobFault{loneHostKill()}, 4)
}

func TestJobsOnPostgreSQLOutliveFaults(t *testing.T) {
	slow.System(t)
	faults := faultsOfCluster()
	s := jobSite{site: newSite(t)}
	s.postgres = startReplicatedDatabase(s.site, skewOf(jobSeed()))
	s.configure(t, append(strictKnobs(), "job_database="+s.postgres.pooler.URL())...)
	s.declareSchedule()
	s.start()
	s.strikeJobs(t, faults, len(faults))
}

// jobSite is a site that serves errands.py. Its hosts are called by their sockets, which no cut reaches.
type jobSite struct {
	*site

	postgres *jobDatabase // nil: the jobs are in SQLite
}

// strictKnobs let short jobs and few crashes show what the defaults show only with long jobs and many crashes.
func strictKnobs() []string {
	return []string{"upgrade_wait=" + upgradeWait.String(), "breaker_threshold=2"}
}

func jobSeed() uint64 {
	seed, _ := strconv.ParseUint(os.Getenv("SNAKEPIT_TEST_SEED"), 10, 64)
	return seed
}

// skewOf puts the database's clock ahead for an even seed, and behind for an odd one.
func skewOf(seed uint64) time.Duration {
	if seed%2 == 0 {
		return 10 * time.Minute
	}
	return -10 * time.Minute
}

func startLoneHost(t *testing.T) jobSite {
	t.Helper()
	s := jobSite{site: newLoneSite(t)}
	s.configure(t, strictKnobs()...)
	s.declareSchedule()
	s.nodes[0].begin()
	s.nodes[0].await()
	return s
}

func startClusterWithDatabase(t *testing.T) jobSite {
	t.Helper()
	s := newClusterWithDatabase(t)
	s.start()
	return s
}

func newClusterWithDatabase(t *testing.T) jobSite {
	t.Helper()
	s := jobSite{site: newSite(t)}
	s.postgres = startDatabase(s.site, 0)
	s.configure(t, "job_database="+s.postgres.primary.URL())
	return s
}

func (s jobSite) configure(t *testing.T, knobs ...string) {
	t.Helper()
	for _, name := range []string{"errands.py", "errands.yaml"} {
		copyFile(t, filepath.Join("testdata", name), filepath.Join(s.dir, name))
	}
	s.config = filepath.Join(s.dir, "errands.yaml")
	for _, n := range s.nodes {
		n.set = append([]string{"socket=" + n.data + ".sock"}, knobs...)
	}
	t.Cleanup(func() { keepLogs(t, s.site) })
	t.Cleanup(func() { // After an upgrade, a node's command is no longer its host.
		if t.Failed() {
			s.powerOff(s.nodes...)
		}
	})
}

// strikeJobs submits jobsPerFault jobs around each fault, waits for the end of all, and judges them.
func (s jobSite) strikeJobs(t *testing.T, faults []jobFault, usualCount int) {
	t.Helper()
	load := s.newErrands()
	load.hasNeeds = true
	firstTick := load.nextTick()
	blows := s.strikeAll(t, load, faults, usualCount)
	s.judgeSchedule(load, firstTick)
	s.judgeJobs(t, load, blows)
}

// strikeAll strikes with the faults in a seeded order, while plain calls go on.
func (s jobSite) strikeAll(t *testing.T, load *errands, faults []jobFault, usualCount int) []blow {
	t.Helper()
	seed, count := jobSeed(), program.Rounds(usualCount)
	t.Logf("SNAKEPIT_TEST_SEED=%d SNAKEPIT_TEST_ROUNDS=%d", seed, count)
	stopCalls := s.startPlainCalls()
	order := rand.New(rand.NewPCG(seed, 0))
	var blows []blow
	for i := range count {
		if i%len(faults) == 0 {
			order.Shuffle(len(faults), func(a, b int) { faults[a], faults[b] = faults[b], faults[a] })
		}
		dice := rand.New(rand.NewPCG(seed, uint64(i)+1))
		blows = append(blows, s.strikeOnce(faults[i%len(faults)], load, dice))
	}
	t.Log(stopCalls())
	return blows
}

func (s jobSite) newErrands() *errands {
	load := &errands{site: s.site, clients: s.clients()}
	if s.postgres != nil {
		load.skew = s.postgres.skew
	}
	return load
}

// judgeJobs waits for the end of all jobs, checks them, and stops the hosts.
func (s jobSite) judgeJobs(t *testing.T, load *errands, blows []blow) {
	t.Helper()
	history := load.finish()
	history.blows = blows
	for _, err := range history.check() {
		t.Error(err)
	}
	t.Log(history.report())
	s.endBy(unix.SIGTERM, s.nodes...)
}

// strikeOnce returns when the fault's jobs are accepted, and the site is whole again.
func (s jobSite) strikeOnce(fault jobFault, load *errands, dice *rand.Rand) blow {
	awaitAccepted := load.submitSome(dice)
	r := jobRound{jobSite: s, load: load, victim: s.nodes[dice.IntN(len(s.nodes))], dice: dice, blow: &blow{fault: fault}}
	if dice.IntN(2) == 0 {
		r.blow.outage = between(dice, 200*time.Millisecond, 5*time.Second)
	}
	pause(s.t.Context(), between(dice, 200*time.Millisecond, time.Second))
	r.blow.began = time.Now()
	s.t.Logf("%s: %s (victim %s, outage %s)", clock(r.blow.began), fault.name, r.victim.name, r.blow.outage)
	fault.strike(r)
	if s.lan != nil {
		s.awaitVoters()
	}
	awaitAccepted()
	r.blow.ended = time.Now()
	return *r.blow
}

func between(dice *rand.Rand, least, most time.Duration) time.Duration {
	return (least + time.Duration(dice.Int64N(int64(most-least)))).Round(time.Millisecond)
}

func clock(t time.Time) string { return t.Format("15:04:05.000") }
