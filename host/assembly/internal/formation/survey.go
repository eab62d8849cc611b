package formation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/names"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// rememberFor is how long an address is asked after another node has last named it.
const rememberFor = 10 * time.Second

// survey is what one round of greetings has found.
type survey struct {
	self      *profile // as it was before the round began
	peers     []peer   // the other nodes that have the secret, each once
	strangers []stranger
	silent    []string // the addresses and names of join at which no node answered
}

// peer is another node that has the secret.
type peer struct {
	*profile

	at string // the address at which it answered
}

// stranger is a node that hasn't the secret.
type stranger struct {
	at     string
	member bool // it may be a member of a cluster
	why    error
}

func (s stranger) String() string { return fmt.Sprintf("the node at %s %v", s.at, s.why) }

// survey greets the nodes at the addresses of join, and all nodes that it has heard of. So nodes find each
// other even if DNS tells each of them only a part.
func (n *Node) survey(ctx context.Context, k key, join resolved) survey {
	s := survey{self: n.self()}
	targets := n.targets(join)
	responses, errs := make([]*snakepitv1.GreetResponse, len(targets)), make([]error, len(targets))
	var greeting sync.WaitGroup
	for i, address := range targets {
		greeting.Go(func() { responses[i], errs[i] = greet(ctx, k, address, s.self.GetAddress()) })
	}
	greeting.Wait()
	answered := map[string]bool{}
	for i, address := range targets {
		answered[address] = responses[i] != nil
		if errs[i] == nil {
			s.add(peer{responses[i].GetNode(), address})
			n.hearOf(responses[i].GetAddresses()...)
		} else if answered[address] {
			s.strangers = append(s.strangers, stranger{address, responses[i].GetNode().GetMember(), errs[i]})
		}
	}
	s.silent = silentOf(join, answered)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.peers = s.peers
	return s
}

func (n *Node) targets(join resolved) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.heardOf, func(_ string, at time.Time) bool { return time.Since(at) > rememberFor })
	all := slices.Collect(maps.Keys(n.heardOf))
	for _, a := range join.addresses {
		all = append(all, a.String())
	}
	if n.entered { // a node that waits greets itself too, so that its own address doesn't count as silent
		all = slices.DeleteFunc(all, func(a string) bool { return a == n.address })
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// hearOf keeps addresses for the next surveys.
func (n *Node) hearOf(addresses ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, a := range addresses {
		_, known := n.heardOf[a]
		hasRoom := known || len(n.heardOf) < maxAddresses
		if hasRoom && a != "" && len(a) <= names.MaxID {
			n.heardOf[a] = time.Now()
		}
	}
}

// silentOf lists the parts of join at which no node answered. It leaves out a version of IP over which
// no node answers, since a name may have an address of each version for one node.
func silentOf(join resolved, answered map[string]bool) []string {
	works := map[int]bool{}
	for _, a := range join.addresses {
		if answered[a.String()] {
			works[a.Addr().BitLen()] = true
		}
	}
	counts := func(a netip.AddrPort) bool { return len(works) == 0 || works[a.Addr().BitLen()] }
	silent := slices.Clone(join.unknown)
	for _, a := range join.addresses {
		if counts(a) && !answered[a.String()] {
			silent = append(silent, a.String())
		}
	}
	return silent
}

func (s *survey) add(p peer) {
	if s.find(p.GetId()) == nil {
		s.peers = append(s.peers, p)
	}
}

// nodes lists this node and its peers.
func (s *survey) nodes() []*profile {
	all := []*profile{s.self}
	for _, p := range s.peers {
		all = append(all, p.profile)
	}
	return all
}

// find returns the node with an id, or nil if it hasn't answered.
func (s *survey) find(id string) *profile {
	for _, p := range s.nodes() {
		if p.GetId() == id {
			return p
		}
	}
	return nil
}

// members lists the peers that belong to a cluster.
func (s *survey) members() []peer {
	return slices.DeleteFunc(slices.Clone(s.peers), func(p peer) bool { return !p.GetMember() })
}

// errSecondCluster is the cause of every error of secondCluster.
var errSecondCluster = errors.New("a second cluster answers under the names of join")

// secondCluster returns an error if the nodes belong to different clusters.
func (s *survey) secondCluster() error {
	known := slices.DeleteFunc(s.nodes(), func(p *profile) bool { return p.GetCluster() == "" })
	for _, p := range known {
		if first := known[0]; p.GetCluster() != first.GetCluster() {
			return fmt.Errorf("%w: %s is of cluster %s, and %s is of another cluster, %s",
				errSecondCluster, describe(first), first.GetCluster(), describe(p), p.GetCluster())
		}
	}
	return nil
}

// secondClusterHint says what to do about errSecondCluster.
const secondClusterHint = "clusters never merge: stop the nodes of the wrong one, and start them with empty data directories"

func describe(p *profile) string { return fmt.Sprintf("%s at %s", p.GetName(), p.GetAddress()) }
