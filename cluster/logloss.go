package cluster

import (
	"math"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// mendLog decides what follows from a log that lacks entries:
//
//	the node                     has lost                     and so it
//	has other voters             anything but its term        abstains until a leader has sent the entries again
//	has other voters             both copies of its term      doesn't start, since it could vote twice
//	is the sole voter            its last append              keeps all that is sound, and tells the sessions
//	is the sole voter            more                         does the same once the operator has run Recover
func (d *disk) mendLog(s *logSurvey) error {
	isTermLost := s.footer == nil && s.boltDamage != nil
	switch {
	case d.identity.Member && isTermLost:
		return d.memberLost(s.damage())
	case d.hasOtherVoters(s):
		d.log.Error("the registry's log is damaged: this node gets the lost entries from the others, and serves no session until then", "error", s.damage())
		owed := d.identity.Owed.and(owedAfter(s))
		return d.change(func(id *identity) { id.Owed = owed })
	case s.loss() == lostLastAppend:
		d.log.Error("the last write to the registry's log is torn or damaged: each session is told that it may lack a call", "error", s.damage())
		return d.acceptLoss(s)
	}
	return d.needsConsent(s.damage())
}

// hasOtherVoters prefers the footer, since the newest configuration may be among the lost entries.
func (d *disk) hasOtherVoters(s *logSurvey) bool {
	if !d.identity.Member || d.identity.Owed.isSet() {
		return d.identity.Member
	}
	if s.footer != nil {
		return !s.footer.IsSoleVoter
	}
	servers, _ := s.configuration()
	return !isSoleVoter(servers, raft.ServerID(d.identity.ID))
}

func owedAfter(s *logSurvey) owedEntries {
	owed := owedEntries{Term: s.term(), Index: math.MaxUint64, MayBeTorn: s.loss() == lostLastAppend}
	if s.footer != nil {
		owed.Term, owed.Index = s.footer.LastTerm, s.footer.Last
	}
	return owed
}

// acceptLoss replaces the log by a snapshot of all that is sound, in a new generation. The snapshot lies beyond
// the log's former end, so a node without a vote that has applied a lost entry is sent the snapshot.
func (d *disk) acceptLoss(s *logSurvey) error {
	registry, err := d.replay(s)
	if err != nil {
		return err
	}
	// The new generation is on disk first: if this process ends in between, no epoch comes twice all the same.
	err = d.change(func(id *identity) {
		id.Generation = max(id.Generation, registry.Generation()) + 1
		if id.Loss != lostMore && id.Loss != lostAll {
			id.Loss = s.loss()
		}
	})
	if err != nil {
		return err
	}
	registry.NoteLostWrites(d.identity.Generation)
	meta := s.metaBeyondEnd(d.identity.ID)
	if meta.ID, err = (summedSnapshots{d.snapshots, d.path(snapshotsDir)}).write(registry, meta); err != nil {
		return err
	}
	d.newest, s.snapshot, s.entries = &meta, meta, nil
	return nil
}

// metaBeyondEnd describes a snapshot that follows every entry which the log is known to have had.
func (s *logSurvey) metaBeyondEnd(self string) raft.SnapshotMeta {
	last := s.snapshot.Index
	if s.footer != nil {
		last = max(last, s.footer.Last)
	}
	if len(s.entries) > 0 {
		last = max(last, s.entries[len(s.entries)-1].Index)
	}
	meta := raft.SnapshotMeta{Index: last + 1, Term: max(s.term(), restoredTerm) + 1}
	meta.Configuration, meta.ConfigurationIndex = s.configuration()
	if len(meta.Configuration.Servers) == 0 {
		meta.Configuration, meta.ConfigurationIndex = aloneConfiguration(self), 1
	}
	return meta
}

// replay applies the sound entries to the snapshot, also those after a gap. The state machine refuses a command
// that builds on a lost one, such as a patch of a lost checkpoint.
func (d *disk) replay(s *logSurvey) (*fsm.Snapshot, error) {
	machine := fsm.New(replicated.LatestRules, func(error) {}) // Copy returns that error.
	if d.newest != nil {
		_, source, err := d.snapshots.Open(d.newest.ID)
		if err != nil {
			return nil, err
		}
		if err := firstOf(machine.Restore(source), source.Close()); err != nil {
			return nil, err
		}
	}
	for _, entry := range s.entries {
		if entry.Type == raft.LogCommand {
			machine.Apply(entry)
		}
	}
	return machine.Copy()
}

// aloneConfiguration has one voter, which finds its own address when it starts.
func aloneConfiguration(id string) raft.Configuration {
	return raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)}}}
}

func (d *disk) memberLost(damage error) error {
	e := errdefs.Wrap(errdefs.Internal, damage, "the log in %s is lost with the node's term, and this node is a member of cluster %s", d.dir, d.identity.Cluster)
	e.Hint = "nothing is lost that the cluster acknowledged: move the directory away, let the host join as a new node, and remove node " + d.identity.ID
	return e
}

func (d *disk) needsConsent(damage error) error {
	e := errdefs.Wrap(errdefs.Internal, damage, "the registry in %s is damaged and may lack answered calls, of sessions that it can't name", d.dir)
	e.Hint = "restore a backup, or keep all that is sound and accept the loss by `snakepit cluster recover --yes --data-dir " + filepath.Dir(d.dir) + "`"
	if d.identity.Member {
		e.Hint += "; if the cluster has another node, that may have all writes: recover that node instead"
	}
	return e
}

// DamageWarning says what this start has found damaged, and what has come of it. It's empty if all was sound.
func (n *Node) DamageWarning() string {
	const check = "; the host's log names the files, and the disk may be failing"
	switch {
	case n.disk.loss == lostAll:
		return "the registry's folder was missing or empty, and its loss was accepted: all earlier sessions are lost and begin empty, which take_loss() can't tell them"
	case n.disk.loss == lostMore:
		return "the registry's log was damaged, and its loss was accepted: sessions may lack answered calls, which take_loss() tells them, and the newest sessions may be gone"
	case n.disk.loss == lostLastAppend:
		return "the last write to the registry's log was torn by a power cut, or is damaged: a session may lack an answered call, so take_loss() tells each session"
	case n.disk.currentIdentity().Owed.isSet():
		return "this node's registry is damaged, and it waits for a leader to send what it has lost" + check
	case n.disk.isMended:
		return "files of this node's registry were damaged, and were repaired from their copies" + check
	}
	return ""
}
