package memorystore

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// lastCheckpointsWait is how long AwaitLastCheckpoints waits without progress, since a session that is in use always has
	// unsaved calls.
	lastCheckpointsWait = 5 * time.Second
	// lastCheckpointsPause is the time between two of its looks.
	lastCheckpointsPause = 50 * time.Millisecond
)

// IsMajorityEnding implements [checkpoint.Store].
func (s *Store) IsMajorityEnding() bool {
	return s.peers != nil && lacksMajority(s.peers.Members(), "")
}

// AwaitLastCheckpoints keeps a node that stops in its cluster while other nodes have sessions to save, if no majority is left
// without this node. They couldn't record a checkpoint afterwards. It's called once this node's engine has ended. It goes beyond
// lastCheckpointsWait, within the backlog's TimeLeft, while such a node stops too or those sessions become fewer.
func (s *Store) AwaitLastCheckpoints(ctx context.Context, backlog func(context.Context) checkpoint.Backlog) {
	var wait lastWait
	for s.peers != nil && lacksMajority(s.peers.Members(), s.peers.ID()) {
		b, err := s.readBacklog(ctx, backlog)
		if err == nil {
			wait.note(b, countUnsaved(b, s.peers.Members(), s.peers.ID(), s.cfg.Registry.Rows()))
		}
		if wait.isOver() || !sleep.For(ctx, lastCheckpointsPause) {
			return
		}
	}
}

// readBacklog fails if no majority answers.
func (s *Store) readBacklog(ctx context.Context, backlog func(context.Context) checkpoint.Backlog) (checkpoint.Backlog, error) {
	ctx, cancel := context.WithTimeout(ctx, lastCheckpointsWait)
	defer cancel()
	if err := s.cfg.Registry.Consistent(ctx); err != nil {
		return checkpoint.Backlog{}, err
	}
	return backlog(ctx), nil
}

// unsaved is what other nodes have yet to save.
type unsaved struct {
	sessions   int
	hasHooks   bool // a save hook may have to run
	isStopping bool // one of the nodes stops too, so its saves end by themselves
}

func countUnsaved(b checkpoint.Backlog, members []Member, self string, rows []checkpoint.Row) (u unsaved) {
	memories := map[string]int{}
	for _, row := range rows {
		isAwake := row.Worker != "" && row.Worker == row.Home // Its resources may write at their end.
		if isAwake || (!row.Asleep && !row.Sync) {
			memories[row.Owner]++
		}
	}
	for _, m := range members {
		sessions := b.Hooks[m.ID] + memories[m.ID]
		isStopping := m.State == Stopping && !m.IsPausing && !m.HasDrain
		hasEnded := isStopping && !b.HasWorkers[m.ID] // Two such nodes would wait for each other.
		if m.ID == self || m.State == Down || hasEnded || sessions == 0 {
			continue
		}
		u.sessions += sessions
		u.hasHooks = u.hasHooks || b.Hooks[m.ID] > 0
		u.isStopping = u.isStopping || isStopping
	}
	return u
}

// lastWait decides how long AwaitLastCheckpoints goes on. Its zero value is over.
type lastWait struct {
	until  time.Time
	fewest int // of the unsaved sessions so far
}

func (w *lastWait) note(b checkpoint.Backlog, u unsaved) {
	switch {
	case u.sessions == 0:
		w.until = time.Time{}
	case w.until.IsZero(), b.TimeLeft > 0 && (u.isStopping || u.sessions < w.fewest):
		w.until, w.fewest = time.Now().Add(lastCheckpointsWait), u.sessions
		if u.hasHooks {
			w.until = w.until.Add(min(b.HookTime, b.TimeLeft))
		}
	}
}

func (w *lastWait) isOver() bool { return !time.Now().Before(w.until) }

// lacksMajority reports whether at most half of the voters among several members are up or about to be back, apart from the node without.
func lacksMajority(members []Member, without string) bool {
	voters, up := 0, 0
	for _, m := range members {
		if !m.IsVoter {
			continue
		}
		voters++
		isParked := m.HasDrain && m.State != Down
		if (m.State == Up || m.IsPausing || isParked) && m.ID != without {
			up++
		}
	}
	return len(members) > 1 && voters > 0 && 2*up <= voters
}
