package memorystore

import (
	"cmp"
	"fmt"
)

// JournalWarning says which node keeps this one from using its journal by being down; empty: none does, or no
// small checkpoint has come yet. It reads memory alone.
func (s *Store) JournalWarning() string {
	if warning := s.journalWarning.Load(); warning != nil {
		return *warning
	}
	return ""
}

// updateJournalWarning follows askAboutJournals. It logs when the warning begins and when it ends.
func (s *Store) updateJournalWarning() {
	m, isAwaited := s.peers.downAndUnasked()
	if !isAwaited || !s.hasHadSmall.Load() || s.cfg.NoSync {
		if s.journalWarning.Swap(nil) != nil {
			s.log.Warn("the journal no longer waits for a node that is down")
		}
		return
	}
	warning := fmt.Sprintf("calls with session_durability: sync are slower, and as durable as before: node %s is down, and this node uses its journal "+
		"only once all nodes have confirmed that they can read one; start that node, or take it out with `snakepit cluster remove`", cmp.Or(m.Name, m.ID))
	if s.journalWarning.Swap(&warning) == nil {
		s.log.Error(warning) // the default log_level shows only errors
	}
}

// downAndUnasked returns the first node that is down, and hasn't said whether it reads journals.
func (p *peers) downAndUnasked() (_ Member, isFound bool) {
	for _, m := range p.Members() {
		if _, isKnown := p.linkTo(m); !isKnown && m.ID != p.ID() && m.State == Down {
			return m, true
		}
	}
	return Member{}, false
}
