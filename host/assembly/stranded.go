package assembly

import (
	"fmt"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// strandedSession is a session whose checkpoint the code of a bundle couldn't load in its trial.
type strandedSession struct {
	bundle string
	former uint64 // the version that was in force during the trial; zero: none
	row    checkpoint.Row
}

// noteStranded keeps a trial's failures, so that the status can tell of them before any call fails. It forgets those of
// the bundles that never came into force, or no longer are. Only the goroutine that prepares releases calls it.
func (h *Host) noteStranded(bundle string, trial *poolTrial) {
	inForce := h.applied.Load().deployed
	all := slices.DeleteFunc(slices.Clone(h.strandedSessions()), func(s strandedSession) bool {
		isTriedAgain := s.bundle == bundle && s.row.Pool == trial.spec.Pool
		return isTriedAgain || (s.bundle != bundle && s.bundle != inForce.Bundle)
	})
	for _, f := range trial.failures {
		for _, id := range f.sessions {
			if row, isOpen := h.registry.Memories().Row(id); isOpen && f.isOfCode {
				all = append(all, strandedSession{bundle, inForce.Number, row})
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
		if s.bundle == h.applied.Load().deployed.Bundle && row.TakenAt.Equal(s.row.TakenAt) {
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

// abandonedPools has a sentence for each pool that next lacks, and in which sessions have a memory.
func (h *Host) abandonedPools(next settings) (warnings []string) {
	withMemory := map[string]int{}
	for _, row := range h.registry.Memories().Rows() {
		if row.Exists() {
			withMemory[row.Pool]++
		}
	}
	for _, pool := range missingFrom(namesOf(next.pools), h.poolNames()) {
		if count := withMemory[pool]; count > 0 {
			warnings = append(warnings, fmt.Sprintf("the new version lacks pool %s, so the calls of its sessions would fail (%d with a memory)", pool, count))
		}
	}
	return warnings
}
