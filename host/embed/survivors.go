package embed

import (
	"context"
	"maps"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
)

const (
	// ownershipWait bounds the wait until this start owns the sessions of the last one.
	ownershipWait = 3 * time.Second
	// ownershipPoll is the time between two looks at them.
	ownershipPoll = 10 * time.Millisecond
)

// ownership says whether this start owns the sessions of a frozen survivor.
type ownership int

const (
	notOwned  ownership = iota // another node owns one of them, or there are none
	undecided                  // one of them has no owner at the moment, or may be taken back: this start may get it
	owned                      // this start owns all of them
)

// endDisownedSurvivors ends the frozen survivors that may be running a call of a
// session that this start doesn't own: its first lease would let them go on. No other
// node can take a session that this start owns before that lease ends.
func (h *Host) endDisownedSurvivors(ctx context.Context) {
	until := time.Now().Add(ownershipWait)
	look := time.NewTicker(ownershipPoll)
	defer look.Stop()
	for rest := h.node.frozen; len(rest) > 0 && ctx.Err() == nil; {
		rest = h.endDisowned(ctx, rest, !time.Now().Before(until))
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
// those that are undecided. The last time it ends these too.
func (h *Host) endDisowned(ctx context.Context, frozen []driver.WorkerID, last bool) (rest []driver.WorkerID) {
	self, holds := h.registry.Self()
	sessions, err := h.sessionsToJudge(ctx)
	for _, w := range frozen {
		v := undecided
		if holds && err == nil {
			v = ownershipOf(w, self, sessions, h.registry.Lived)
		}
		switch {
		case v == owned:
		case v == undecided && !last:
			rest = append(rest, w)
		default:
			h.logger.Info("a frozen worker of the last host is ended: not all of its sessions are this node's", "worker", w)
			h.engine.Dislodge(w) //nolint:contextcheck // it must end before the lease begins, even if ctx has ended
		}
	}
	return rest
}

// ownershipOf compares the sessions of worker w with this start, self. lived tells
// where a session lived before.
func ownershipOf(w driver.WorkerID, self driver.Owner, sessions []driver.Session, lived func(driver.SessionID) driver.Left) ownership {
	v := notOwned
	for _, s := range sessions {
		if s.Home != w && lived(s.ID).Home != w {
			continue
		}
		stays := s.Availability == driver.AvailabilityLocal
		switch {
		case s.Owner.Node != self.Node, s.Home != w && s.Home != "":
			return notOwned
		case s.Owner != self && !stays:
			v = undecided
		case v == notOwned:
			v = owned
		}
	}
	return v
}

// endHomelessSurvivors ends the survivors that aren't the home of any session of this
// node. They have been frozen since the last lease ended, perhaps during a call of a
// session that belongs to another node by now, and a new lease would let them go on. A
// node that doesn't know its sessions yet ends all frozen survivors.
func (h *Host) endHomelessSurvivors(ctx context.Context) error {
	if !h.Quorum() {
		h.endFrozenSurvivors()
		return nil
	}
	sessions, err := h.sessionsToJudge(ctx)
	if err != nil {
		return err
	}
	ours := homesOf(h.registry.ID(), sessions, h.registry.Left, h.registry.Lived)
	for _, s := range h.launcher.Survivors() {
		if !ours[s.Worker] {
			h.logger.Info("a worker of the last host is ended: no session of this node lives there", "worker", s.Worker)
			h.launcher.Forsake(s.Worker)
			continue
		}
		if h.node.survivors[s.Worker] = true; s.Frozen {
			h.node.frozen = append(h.node.frozen, s.Worker)
		}
	}
	return nil
}

// homesOf are the workers that are the homes of a node's sessions, or were before its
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

// endFrozenSurvivors ends the survivors that were frozen when the last lease ended,
// because they ran a session's call or were pinned by a session. Which node owns these
// sessions can't be known without a majority.
func (h *Host) endFrozenSurvivors() {
	for _, s := range h.launcher.Survivors() {
		if s.Frozen {
			h.logger.Info("a worker of the last host is ended: whose its session is isn't known", "worker", s.Worker)
			h.launcher.Forsake(s.Worker)
		}
	}
}
