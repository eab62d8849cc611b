package formation

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// watchEvery is the pause between two surveys of a member.
const watchEvery = 2 * time.Second

// The kinds of this package's warnings.
const (
	warnSecret        = "cluster_secret"
	warnSecondCluster = "second_cluster"
)

// Watch greets the other nodes until ctx ends. So new nodes learn of the cluster, members find each other
// at new addresses, and a member that lacks the authority's key gets it. address is that of the open port.
func (n *Node) Watch(ctx context.Context, address string) {
	n.mu.Lock()
	n.address = address
	n.mu.Unlock()
	for {
		found := n.watchOnce(ctx)
		n.mu.Lock()
		n.warnings = found
		n.mu.Unlock()
		if !sleep.For(ctx, watchEvery) {
			return
		}
	}
}

// Warnings says what the last survey has found wrong.
func (n *Node) Warnings() []members.Warning {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.warnings)
}

// Discovered lists the addresses at which members of this node's cluster answered the last survey.
func (n *Node) Discovered() (all []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.peers {
		if p.GetMember() && p.GetCluster() == n.cluster && n.cluster != "" {
			all = append(all, p.at)
		}
	}
	return all
}

func (n *Node) watchOnce(ctx context.Context) (found []members.Warning) {
	k, err := n.secret.key()
	if err != nil {
		n.log.tell("this node admits no other node", "error", err)
		return []members.Warning{{Kind: warnSecret, Text: err.Error(), Hint: "mend the file: this node admits no other node until then"}}
	}
	if registry := n.cfg.Registry(); registry != nil {
		n.hearOf(slices.Collect(maps.Values(registry.Addresses()))...)
	}
	s := n.survey(ctx, k, resolve(ctx, n.cfg.Join, lookupWait))
	n.fetchAuthority(ctx, k, s)
	n.tellWrongSecrets(s)
	if len(s.strangers) > 0 {
		found = append(found, members.Warning{Kind: warnSecret, Text: s.strangers[0].String(), Hint: "give all nodes the same secret: each admits new nodes by its own"})
	}
	if err := s.secondCluster(); err != nil {
		n.log.tell(err.Error() + "; " + secondClusterHint)
		found = append(found, members.Warning{Kind: warnSecondCluster, Text: err.Error(), Hint: secondClusterHint})
	}
	return found
}

// fetchAuthority gets the authority's key for a member that has joined with a token.
func (n *Node) fetchAuthority(ctx context.Context, k key, s survey) {
	signer, ok := s.signer()
	if !ok || s.self.GetSigns() {
		return
	}
	if _, err := n.beAdmitted(ctx, k, signer, s.self); err != nil && ctx.Err() == nil {
		n.log.tell("this node can't get the authority's key, and so makes no certificates", "error", err)
	}
}

// signer finds a member of this node's cluster that has the authority's key.
func (s *survey) signer() (peer, bool) {
	for _, p := range s.members() {
		if p.GetSigns() && p.GetCluster() != "" && p.GetCluster() == s.self.GetCluster() {
			return p, true
		}
	}
	return peer{}, false
}

func (n *Node) tellWrongSecrets(s survey) {
	for _, other := range s.strangers {
		if errors.Is(other.why, errWrongSecret) {
			n.log.tell(other.String())
		}
	}
}
