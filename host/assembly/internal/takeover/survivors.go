package takeover

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	// ownershipWait bounds the wait until this start owns the sessions of the last one.
	ownershipWait = 3 * time.Second
	// ownershipPoll is the time between two looks at them.
	ownershipPoll = 10 * time.Millisecond
)

// Survivors decides which workers of a node's last start go on under this start. Call EndHomeless
// before the engine runs. Call TakeBack and EndDisowned once the engine has seated its workers and
// the node has a majority. EndDisowned must return before the shim hears of a lease.
type Survivors struct {
	Registry sessionRegistry
	Launcher survivorKeeper
	Engine   survivorEngine
	Machine  driver.MachineID // the machine of this node
	Quorum   func() bool      // reports whether the registry knows the sessions
	Log      hclog.Logger

	// Only EndHomeless writes these fields.
	kept     map[driver.WorkerID]bool // the survivors that go on
	retiring map[driver.WorkerID]bool // the survivors that only finish their calls
	frozen   []driver.WorkerID        // those of either kind that were frozen when they were found
}

// sessionRegistry knows who owns each session, and where the session was before.
type sessionRegistry interface {
	nodeRegistry
	Sessions(ctx context.Context) ([]driver.Session, error)
	Left(id driver.SessionID) driver.Left
	Lived(id driver.SessionID) driver.Left
	MoveSession(ctx context.Context, id driver.SessionID, epoch uint64, to driver.Owner) (driver.Session, error)
}

// survivorKeeper has the survivors until the engine seats them.
type survivorKeeper interface {
	Survivors() []driver.Survivor
	Forsake(id driver.WorkerID)
}

// survivorEngine has the survivors once it has seated them.
type survivorEngine interface {
	Dislodge(id driver.WorkerID)
	Room() map[string]uint32
}

// ownership says whether this start owns the sessions of a frozen survivor.
type ownership int

const (
	notOwned  ownership = iota // another node owns one of them, or there are none
	undecided                  // one of them has no owner at the moment, or may be taken back: this start may get it
	owned                      // this start owns all of them
)

// EndDisowned ends the frozen survivors that may be running a call of a
// session that this start doesn't own: its first lease would let them go on. No other
// node can take a session that this start owns before that lease ends.
func (v *Survivors) EndDisowned(ctx context.Context) {
	until := time.Now().Add(ownershipWait)
	look := time.NewTicker(ownershipPoll)
	defer look.Stop()
	for rest := v.frozen; len(rest) > 0 && ctx.Err() == nil; {
		rest = v.endDisowned(ctx, rest, until)
		if len(rest) == 0 {
			return
		}
		select {
		case <-look.C:
		case <-ctx.Done():
		}
	}
}

// endDisowned ends the survivors whose sessions this start doesn't own, and returns
// those that are undecided. From the time until on, it ends the undecided survivors too.
func (v *Survivors) endDisowned(ctx context.Context, frozen []driver.WorkerID, until time.Time) (rest []driver.WorkerID) {
	last := !time.Now().Before(until)
	self, holds := v.Registry.Self()
	sessions, err := v.sessionsToJudge(ctx)
	for _, w := range frozen {
		verdict := undecided
		if holds && err == nil {
			verdict = v.judge(w, self, sessions)
		}
		switch {
		case verdict == owned:
		case verdict == undecided && !last:
			rest = append(rest, w)
		default:
			v.Log.Info("a frozen worker of the last host is ended: not all of its sessions are this node's", "worker", w)
			v.Engine.Dislodge(w) // It must end before the lease begins, even if ctx has ended.
		}
	}
	return rest
}

// judge is ownershipOf, also for a worker that is no session's home. Such a worker may run a call of any
// session that the last start had.
func (v *Survivors) judge(w driver.WorkerID, self driver.Owner, sessions []driver.Session) ownership {
	if !v.retiring[w] {
		return ownershipOf(w, self, sessions, v.Registry.Lived)
	}
	switch {
	case v.hasLostAny(sessions):
		return notOwned
	case slices.ContainsFunc(sessions, func(s driver.Session) bool { return s.Owner.Node == self.Node && s.Owner != self && !s.Local() }):
		return undecided
	}
	return owned
}

// hasLostAny reports whether a session of this node's may have gone to another node. After a snapshot the
// registry doesn't know where sessions lived, so a node that has none left counts as having lost them.
func (v *Survivors) hasLostAny(sessions []driver.Session) bool {
	id := v.Registry.ID()
	isOurs := func(s driver.Session) bool { return s.Owner.Node == id }
	wasOurs := func(s driver.Session) bool { return !isOurs(s) && v.Registry.Lived(s.ID).Owner.Node == id }
	return !slices.ContainsFunc(sessions, isOurs) || slices.ContainsFunc(sessions, wasOurs)
}

// Retires reports whether a survivor only finishes its calls. It's host.Config.Retires.
func (v *Survivors) Retires(w driver.WorkerID) bool { return v.retiring[w] }

// ownershipOf compares the sessions of worker w with this start, self. lived tells
// where a session lived before.
func ownershipOf(w driver.WorkerID, self driver.Owner, sessions []driver.Session, lived func(driver.SessionID) driver.Left) ownership {
	verdict := notOwned
	for _, s := range sessions {
		if s.Home != w && lived(s.ID).Home != w {
			continue
		}
		stays := s.Availability == driver.AvailabilityLocal
		switch {
		case s.Owner.Node != self.Node, s.Home != w && s.Home != "":
			return notOwned
		case s.Owner != self && !stays:
			verdict = undecided
		case verdict == notOwned:
			verdict = owned
		}
	}
	return verdict
}

// EndHomeless retires the survivors that aren't the home of any session of this node. It ends them at
// once if they may be frozen in a call of a session that belongs to another node by now, since a new lease
// would let them go on. A node that doesn't know its sessions yet ends all frozen survivors.
func (v *Survivors) EndHomeless(ctx context.Context) error {
	if !v.Quorum() {
		v.endFrozen()
		return nil
	}
	sessions, err := v.sessionsToJudge(ctx)
	if err != nil {
		return err
	}
	v.kept, v.retiring = map[driver.WorkerID]bool{}, map[driver.WorkerID]bool{}
	hasLostAny := v.hasLostAny(sessions)
	ours := homesOf(v.Registry.ID(), sessions, v.Registry.Left, v.Registry.Lived)
	for _, s := range v.Launcher.Survivors() {
		switch {
		case ours[s.Worker]:
			v.kept[s.Worker] = true
		case s.Frozen && hasLostAny:
			v.Log.Info("a worker of the last host is ended: no session of this node lives there", "worker", s.Worker)
			v.Launcher.Forsake(s.Worker)
			continue
		default:
			v.retiring[s.Worker] = true
		}
		if s.Frozen {
			v.frozen = append(v.frozen, s.Worker)
		}
	}
	return nil
}

// homesOf returns the workers that are the homes of a node's sessions, or were before its
// last start was lost: the engine binds the sessions to them again. A worker isn't
// among them if it was also the home of a session that belongs to another node by now:
// it may be running a call of that session.
func homesOf(node string, sessions []driver.Session, left, lived func(driver.SessionID) driver.Left) map[driver.WorkerID]bool {
	ours, lost := map[driver.WorkerID]bool{}, map[driver.WorkerID]bool{"": true} // "": the session had no worker
	for _, s := range sessions {
		switch {
		case s.Owner.Node != node:
			lost[lived(s.ID).Home] = true
		case s.Home != "":
			ours[s.Home] = true
		default:
			ours[left(s.ID).Home] = true
		}
	}
	maps.DeleteFunc(ours, func(w driver.WorkerID, _ bool) bool { return lost[w] })
	return ours
}

// endFrozen ends the survivors that were frozen when the last lease ended,
// because they ran a session's call or were pinned by a session. Which node owns these
// sessions can't be known without a majority.
func (v *Survivors) endFrozen() {
	for _, s := range v.Launcher.Survivors() {
		if s.Frozen {
			v.Log.Info("a worker of the last host is ended: whose its session is isn't known", "worker", s.Worker)
			v.Launcher.Forsake(s.Worker)
		}
	}
}
