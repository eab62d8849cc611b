package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/cluster/internal/leader"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Self implements driver.OwnerRegistry. A host that isn't one of several nodes has the empty owner,
// and always holds its lease. A node that has lost its lease keeps its owner until it's registered
// anew: its local sessions ([driver.AvailabilityLocal]) are still its own, by the node's id.
func (n *Node) Self() (self driver.Owner, holds bool) {
	if n.membership == nil {
		return driver.Owner{}, true
	}
	s := n.membership.registration.Load()
	if s == nil {
		return driver.Owner{}, false
	}
	return s.self, s.lease.Valid(n.cfg.Clock.Now())
}

// Place finds other nodes that have room for sessions of a pool, one owner for each of at most 10,000
// sessions, and fewer where there's less room. The room is taken until that node's next renewal. Place
// asks the leader, and waits up to 2 s until there is a leader. A host that isn't one of several nodes
// gets no owners. Errors: no_quorum; deadline; cancelled.
func (n *Node) Place(ctx context.Context, pool string, sessions int) ([]driver.Owner, error) {
	if err := n.check(ctx); err != nil || n.membership == nil || sessions <= 0 {
		return nil, err
	}
	r := &snakepitv1.PlaceRequest{Id: n.ID(), Pool: pool, Sessions: uint32(min(sessions, leader.MaxPlaces))} //nolint:gosec // it's positive
	end := time.Now().Add(n.timing.scale(holdWait))
	for {
		_, changed := n.membership.observer.leader()
		response, err := n.membership.place(ctx, r)
		if err == nil {
			return spreadPlaces(response.GetPlaces()), nil
		}
		if ctx.Err() != nil {
			return nil, notWrittenError(ctx)
		}
		if isFinal(err) {
			return nil, err
		}
		if time.Now().After(end) {
			return nil, errdefs.Wrap(errdefs.NoQuorum, err, "nobody says where there's room")
		}
		n.membership.waitForLeader(ctx, retryWait, changed)
	}
}

// OtherOwners implements driver.NodeRegistry.
func (n *Node) OtherOwners() (all []driver.Owner) {
	for _, m := range n.machine.Members() {
		if m.Status == fsm.StatusUp && m.ID != n.ID() {
			all = append(all, driver.Owner{Node: m.ID, Incarnation: m.Incarnation})
		}
	}
	return all
}

// HasFullStore reports whether a node has no room for checkpoints ([Config.StoreFull]). It reads memory alone.
// This node hears of the others when it renews its lease.
func (n *Node) HasFullStore(node string) bool {
	if node == n.ID() {
		return n.cfg.StoreFull != nil && n.cfg.StoreFull()
	}
	if n.membership == nil {
		return false
	}
	full := n.membership.fullStores.Load()
	return full != nil && slices.Contains(*full, node)
}

// spreadPlaces gives one owner for each session, and takes the nodes in turn. So the sessions are
// spread too when the caller uses only the first few owners.
func spreadPlaces(places []*snakepitv1.NodePlace) []driver.Owner {
	var all []driver.Owner
	for round := uint32(0); ; round++ {
		before := len(all)
		for _, p := range places {
			if round < p.GetSessions() {
				all = append(all, driver.Owner{Node: p.GetId(), Incarnation: p.GetIncarnation()})
			}
		}
		if len(all) == before || len(all) >= leader.MaxPlaces {
			return all
		}
	}
}

func (m *membership) place(ctx context.Context, r *snakepitv1.PlaceRequest) (response *snakepitv1.PlaceResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, m.n.timing.scale(askWait))
	defer cancel()
	if l := m.leading.Load(); l != nil {
		return l.Place(r), nil
	}
	err = m.askLeader(ctx, func(ctx context.Context, c snakepitv1.NodeClient) error {
		response, err = c.Place(ctx, r)
		return err
	})
	return response, err
}

// Place implements [snakepitv1.NodeServer].
func (s *nodeServer) Place(_ context.Context, r *snakepitv1.PlaceRequest) (*snakepitv1.PlaceResponse, error) {
	l, err := s.leading()
	if err != nil {
		return nil, err
	}
	return l.Place(r), nil
}
