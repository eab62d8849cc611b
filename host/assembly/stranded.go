package assembly

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// strandedSession is a session whose checkpoint the code of a bundle couldn't load in its trial.
type strandedSession struct {
	bundle   string
	former   uint64 // the version that was in force during the trial; zero: none
	row      checkpoint.Row
	registry *cluster.Node // has the session's current row
}

// strandedSessions are the sessions that have failed in the trials of deploys. A node asks for its warning while the host
// still starts.
type strandedSessions struct {
	applied *appliedConfig
	latest  atomic.Pointer[[]strandedSession]
}

// note keeps a trial's failures, so that the status can tell of them before any call fails. It forgets those of
// the bundles that never came into force, or no longer are. Only the goroutine that prepares releases calls it.
func (ss *strandedSessions) note(registry *cluster.Node, bundle string, trial *poolTrial) {
	inForce := ss.applied.Load().deployed
	all := slices.DeleteFunc(slices.Clone(ss.list()), func(s strandedSession) bool {
		isTriedAgain := s.bundle == bundle && s.row.Pool == trial.spec.Pool
		return isTriedAgain || (s.bundle != bundle && s.bundle != inForce.Bundle)
	})
	for _, f := range trial.failures {
		for _, id := range f.sessions {
			if row, isOpen := registry.Memories().Row(id); isOpen && f.isOfCode {
				all = append(all, strandedSession{bundle, inForce.Number, row, registry})
			}
		}
	}
	ss.latest.Store(&all)
}

func (ss *strandedSessions) list() []strandedSession {
	if all := ss.latest.Load(); all != nil {
		return *all
	}
	return nil
}

// warning is empty unless a session still has a checkpoint that the code in force couldn't load in its trial.
func (ss *strandedSessions) warning() string {
	for _, s := range ss.list() {
		row, _ := s.registry.Memories().Row(s.row.Session)
		if s.bundle == ss.applied.Load().deployed.Bundle && row.TakenAt.Equal(s.row.TakenAt) {
			return "the deployed code of pool " + row.Pool + " couldn't load the memory of sessions in its trial: " + s.wayBack()
		}
	}
	return ""
}

// wayBack names the version, since a plain rollback after a rollback goes further back.
func (s strandedSession) wayBack() string {
	if s.former == 0 {
		return "`snakepit deploy --remove` takes it back"
	}
	return fmt.Sprintf("`snakepit deploy --rollback %d` returns to the code before it", s.former)
}
