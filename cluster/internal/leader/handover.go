package leader

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// HandOver makes the voter id the leader. If id is empty, it picks a voter that is alive and has
// caught up, and prefers voters whose disks aren't slow. It doesn't leave the choice to Raft, which
// may pick a dead voter.
func (l *Leader) HandOver(id string) error {
	err := error(errdefs.New(errdefs.Conflict, "no other voter is alive and has caught up"))
	if id != "" {
		err = errdefs.New(errdefs.Conflict, "node %q isn't another voter, and so can't lead", names.Cut(id))
	}
	for _, s := range l.successors() {
		eligible := s.ready
		if id != "" {
			eligible = s.id == id
		}
		if !eligible {
			continue
		}
		if err = l.handOverTo(s.id); err == nil {
			return nil
		}
	}
	return err
}

// GoodSuccessor returns the id of a voter that could lead at once, and whose disk isn't slow. The
// id is empty if there is no such voter.
func (l *Leader) GoodSuccessor() string {
	for _, s := range l.successors() {
		if s.ready && !s.slow {
			return s.id
		}
	}
	return ""
}

// FasterSuccessor returns the id of a voter that could lead at once, and whose writes take less than
// bound. The id is empty unless such voters are a majority, since each write waits for a majority.
func (l *Leader) FasterSuccessor(bound time.Duration) string {
	others := l.successors()
	l.mu.Lock()
	defer l.mu.Unlock()
	var faster []string
	for _, s := range others {
		w := l.leases[s.id]
		if s.ready && !s.slow && w != nil && w.diskWrite > 0 && w.diskWrite < bound {
			faster = append(faster, s.id)
		}
	}
	if voters := len(others) + 1; len(faster) <= voters/2 {
		return ""
	}
	return faster[0]
}

// successors lists the other voters. Voters with slow disks come last.
func (l *Leader) successors() []memberState {
	all := slices.DeleteFunc(l.memberStates(), func(s memberState) bool { return !s.voter || s.leader })
	slices.SortStableFunc(all, func(a, b memberState) int {
		switch {
		case a.slow == b.slow:
			return 0
		case a.slow:
			return 1
		}
		return -1
	})
	return all
}

func (l *Leader) handOverTo(id string) error {
	future := l.Raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(l.Address(id)))
	if err := future.Error(); err != nil {
		return errdefs.Wrap(errdefs.Conflict, err, "the leadership stays where it is")
	}
	return nil
}
