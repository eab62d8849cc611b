package node

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/assembly/internal/formation"
	"github.com/snakepit-go/snakepit/internal/config"
)

// votersPoll is the time between two looks at who votes.
const votersPoll = 25 * time.Millisecond

// form finds or founds the cluster of a node that has the cluster's secret, and fills in the knobs that an
// operator would otherwise set for each node. It blocks until the node may open its registry.
func (n *Node) form(ctx context.Context, id string) (err error) {
	k := &n.cfg.Knobs
	ownsTLSDir := k.TLSDir == ""
	if ownsTLSDir {
		k.TLSDir = n.cfg.DefaultTLSDir
	}
	n.formation, err = formation.New(formation.Config{
		ID: id, Name: k.Node, Named: !n.cfg.NamedByMachine, Listen: config.WithPort(k.ClusterListen), Advertise: config.WithPort(k.ClusterAdvertise),
		Join: n.joinAddresses(), Expect: k.BootstrapExpect, SecretFile: n.cfg.SecretFile,
		Dir: n.cfg.Dir, TLSDir: k.TLSDir, OwnsTLSDir: ownsTLSDir, Registry: n.registry, Logger: n.cfg.Logger.Named("cluster"),
		Enrol: link.EnrolConfig{Node: id, Tokens: startedRegistry{n}, Members: startedRegistry{n}},
	})
	if err != nil {
		return err
	}
	entry, err := n.formation.Enter(ctx)
	if err != nil {
		return err
	}
	k.ClusterListen, k.ClusterAdvertise = entry.Listen, entry.Advertise
	k.JoinToken = "" // the secret takes its place
	n.join = entry.Join
	return nil
}

// awaitVoters lets a new node wait until as many nodes vote as bootstrap_expect allows. An operator or an
// orchestrator takes the next node away as soon as this one is ready. The wait is bounded, since other
// nodes may come much later, as after a recovery.
func (n *Node) awaitVoters(ctx context.Context) {
	const mostVoters = 5
	want := min(n.cfg.Knobs.BootstrapExpect, mostVoters)
	if want%2 == 0 {
		want--
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.Patience(n.cfg.Knobs.Timing, startQuorumWait))
	defer cancel()
	for n.voters() < want {
		select {
		case <-time.After(votersPoll):
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) voters() (count int) {
	for _, m := range n.registry().Overview().Members {
		if m.Voter {
			count++
		}
	}
	return count
}
