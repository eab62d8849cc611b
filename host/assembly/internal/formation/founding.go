package formation

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// pledge names the node whose cluster a node has promised to join.
type pledge = snakepitv1.FoundingPledge

// promise is what a node without a cluster must still know after a crash.
type promise struct {
	Pledge  *pledge `json:"pledge,omitempty"`
	Founded bool    `json:"founded,omitempty"` // the node has all pledges, and founds the cluster
}

func pledgeTo(p *profile, ballot string) *pledge {
	return &pledge{Id: p.GetId(), Name: p.GetName(), Address: p.GetAddress(), Ballot: ballot}
}

// decide returns the next promise of a node whose survey has found no member. Unless that promise is to
// found the cluster, the error says what the node waits for.
func (s *survey) decide() (promise, error) {
	given := s.self.GetPledge()
	stands := given.GetId() == s.self.GetId()
	if given != nil && !stands && s.binds(given) {
		return promise{Pledge: given}, errBound(given)
	}
	founders := slices.DeleteFunc(s.nodes(), func(p *profile) bool { return p.GetExpect() == 0 })
	if err := s.checkFounders(founders); err != nil {
		return promise{}, err
	}
	first := slices.MinFunc(founders, byPrecedence)
	next := promise{Pledge: first.GetPledge()}
	switch {
	case first == s.self && !stands:
		next.Pledge = pledgeTo(first, rand.Text())
	case next.Pledge.GetId() != first.GetId():
		next.Pledge = nil // the first node doesn't stand yet
	case first == s.self:
		next.Founded = !slices.ContainsFunc(founders, func(p *profile) bool { return p.GetPledge().GetBallot() != given.GetBallot() })
	}
	if next.Founded {
		return next, nil
	}
	return next, fmt.Errorf("not all nodes agree yet that %s founds the cluster; their logs say why", describe(first))
}

// binds reports whether a pledge to another node still holds. That node may have a cluster even while it
// doesn't answer. The pledge ends only when the node has given up its ballot, or has lost its disk.
func (s *survey) binds(given *pledge) bool {
	if holder := s.find(given.GetId()); holder != nil {
		return given.GetBallot() != "" && holder.GetPledge().GetBallot() == given.GetBallot()
	}
	namesakes := slices.DeleteFunc(s.nodes(), func(p *profile) bool { return p.GetName() != given.GetName() })
	return !slices.ContainsFunc(namesakes, func(p *profile) bool {
		return p != s.self && (len(namesakes) == 1 || p.GetAddress() == given.GetAddress())
	})
}

func errBound(given *pledge) error {
	return fmt.Errorf("%s at %s has the cluster, or was chosen to found it: start that node, with an empty data directory if its disk is lost",
		given.GetName(), given.GetAddress())
}

// checkFounders says why these nodes mustn't found a cluster.
func (s *survey) checkFounders(founders []*profile) error {
	if err := s.checkStrangers(); err != nil {
		return err
	}
	expect := s.self.GetExpect()
	if expect == 0 {
		return fmt.Errorf("no member answers, and without bootstrap_expect this node founds no cluster%s", s.aboutSilent())
	}
	for i, p := range founders {
		if p.GetExpect() != expect {
			return fmt.Errorf("bootstrap_expect is %d here, and %d on %s", expect, p.GetExpect(), describe(p))
		}
		if p.GetNamed() && slices.ContainsFunc(founders[:i], func(q *profile) bool { return q.GetName() == p.GetName() }) {
			return fmt.Errorf("two living nodes have the name %q: %s", p.GetName(), ownNameHint)
		}
	}
	if len(founders) < int(expect) {
		return fmt.Errorf("%d of the %d nodes of bootstrap_expect are there%s", len(founders), expect, s.aboutSilent())
	}
	if len(founders) <= len(s.silent) {
		return fmt.Errorf("the %d nodes that are there are no majority of join, and the others may have a cluster%s", len(founders), s.aboutSilent())
	}
	return nil
}

const ownNameHint = "give each node a name of its own, or leave the knob node out"

// checkName keeps a new node from taking the name of a node that answers it, even if the cluster counts that
// node as down. Of two new nodes with one name, the first joins.
func (s *survey) checkName() error {
	for _, p := range s.peers {
		comesFirst := p.GetMember() || p.GetId() < s.self.GetId()
		if s.self.GetNamed() && p.GetName() == s.self.GetName() && comesFirst {
			return fmt.Errorf("a living member has the name %q, at %s; %s", p.GetName(), p.GetAddress(), ownNameHint)
		}
	}
	return nil
}

// checkStrangers returns an error if a cluster may live that this node can't talk to.
func (s *survey) checkStrangers() error {
	for _, other := range s.strangers {
		if other.member {
			return fmt.Errorf("the node at %s may have a cluster, and %w", other.at, other.why)
		}
	}
	return nil
}

func (s *survey) aboutSilent() string {
	if len(s.silent) == 0 {
		return ""
	}
	return "; no node answers at " + strings.Join(s.silent, ", ")
}

// byPrecedence sorts the node first that is to found the cluster. Only that node keeps the sessions and
// the authority that it had before.
func byPrecedence(a, b *profile) int {
	for _, has := range []func(*profile) bool{(*profile).GetHasRegistry, (*profile).GetSigns} {
		switch {
		case has(a) && !has(b):
			return -1
		case has(b) && !has(a):
			return 1
		}
	}
	return strings.Compare(a.GetId(), b.GetId())
}

// checkNewAuthority says why this member, which has no certificate, mustn't make a new authority. It may
// if all nodes are there, no member has a certificate, and it's the first of the members.
func (s *survey) checkNewAuthority() error {
	if err := s.checkStrangers(); err != nil {
		return err
	}
	for _, p := range s.members() {
		if p.GetCertified() {
			return fmt.Errorf("%s has a certificate, but no member that answers has the authority's key, ca-key.pem", describe(p.profile))
		}
		if p.GetId() < s.self.GetId() {
			return fmt.Errorf("%s is to make a new authority", describe(p.profile))
		}
	}
	if there, expect := len(s.nodes()), int(s.self.GetExpect()); expect == 0 || there < expect || there <= len(s.silent) {
		return fmt.Errorf("this member has no certificate, and makes a new authority only when all nodes of bootstrap_expect are there%s", s.aboutSilent())
	}
	return nil
}
