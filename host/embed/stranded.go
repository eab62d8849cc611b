package embed

import (
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// strandedSession is a session whose checkpoint the code of a bundle couldn't load in its trial.
type strandedSession struct {
	bundle string
	row    checkpoint.Row
}

// noteStranded keeps a trial's failures, so that the status can tell of them before any call fails. It forgets those of
// the bundles that never came into force, or no longer are. Only the goroutine that prepares releases calls it.
func (h *Host) noteStranded(bundle string, trial *poolTrial) {
	inForce := h.applied.Load().deployed.Bundle
	all := slices.DeleteFunc(slices.Clone(h.strandedSessions()), func(s strandedSession) bool {
		isTriedAgain := s.bundle == bundle && s.row.Pool == trial.spec.Pool
		return isTriedAgain || (s.bundle != bundle && s.bundle != inForce)
	})
	for _, f := range trial.failures {
		for _, id := range f.sessions {
			if row, isOpen := h.registry.Memories().Row(id); isOpen && f.isOfCode {
				all = append(all, strandedSession{bundle, row})
			}
		}
	}
	h.memory.stranded.Store(&all)
}

func (h *Host) strandedSessions() []strandedSession {
	if all := h.memory.stranded.Load(); all != nil {
		return *all
	}
	return nil
}

// strandedWarning is empty unless a session still has a checkpoint that the code in force couldn't load in its trial.
func (h *Host) strandedWarning() string {
	for _, s := range h.strandedSessions() {
		row, _ := h.registry.Memories().Row(s.row.Session)
		if s.bundle == h.applied.Load().deployed.Bundle && row.Manifest == s.row.Manifest {
			return "the deployed code of pool " + row.Pool + " couldn't load the memory of sessions in its trial: `snakepit deploy --rollback` takes it back"
		}
	}
	return ""
}
