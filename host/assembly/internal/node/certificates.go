package node

import (
	"context"
	"net"
	"os"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// loadIdentity obtains this node's certificate if it has none, and reads it. It returns
// nil for cluster_insecure without a folder for certificates: the link is in plain text then. The
// node keeps the folder locked.
func (n *Node) loadIdentity(ctx context.Context, id string) (_ *link.Identity, err error) {
	dir := n.cfg.Knobs.TLSDir
	if dir == "" {
		return nil, nil //nolint:nilnil // a link without an identity is one in plain text
	}
	if err := replaceForeign(dir, id, func() error { return n.obtainCertificate(ctx, id) }); err != nil {
		return nil, err
	}
	if n.certificates, err = lockCertificates(dir, files.TryLockShared); err != nil {
		return nil, err
	}
	return link.LoadIdentity(link.NodeFiles(dir), func(err error) {
		n.cfg.Logger.Error("the certificates have changed and can't be used", "error", err)
	})
}

// obtainCertificate signs this node's certificate if the authority's key is on this
// machine. Otherwise a new node gets one from a member, for its token. A certificate that
// serves this node is kept.
func (n *Node) obtainCertificate(ctx context.Context, id string) error {
	k := n.cfg.Knobs
	belongs, err := cluster.Belongs(n.cfg.Dir)
	if err != nil {
		return err
	}
	joins := belongs == "" && len(k.Join) > 0 && k.JoinToken != ""
	switch {
	case link.HasAuthority(k.TLSDir):
		return n.issueCertificate(id, joins)
	case !joins:
		return link.CheckNode(k.TLSDir, id)
	}
	_, err = link.Join(ctx, n.joinAddresses(), k.JoinToken, k.TLSDir, id, n.certificateHosts()...)
	return err
}

// issueCertificate signs this node's certificate with the authority's key on this machine.
// A new node's token must come from that authority.
func (n *Node) issueCertificate(id string, joins bool) error {
	k := n.cfg.Knobs
	if joins {
		t, err := link.ParseToken(k.JoinToken)
		if err != nil {
			return err
		}
		if err := link.CheckToken(k.TLSDir, t); err != nil {
			return err
		}
	}
	_, err := link.IssueNode(k.TLSDir, id, n.certificateHosts())
	return err
}

// certificateHosts returns the names and addresses in this node's certificate, for clients
// that verify the host's name and not the node's id.
func (n *Node) certificateHosts() []string {
	hosts := []string{"localhost", "127.0.0.1"}
	k := n.cfg.Knobs
	addresses := []string{k.ClusterAdvertise, k.ClusterListen}
	if n.formation != nil && len(k.Join) == 1 { // the name that all nodes share
		addresses = append(addresses, k.Join[0])
	}
	for _, address := range addresses {
		name, _, err := net.SplitHostPort(config.WithPort(address))
		if err == nil && name != "" && !net.ParseIP(name).IsUnspecified() {
			hosts = append(hosts, name)
		}
	}
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, name)
	}
	return hosts
}

// newEnrolment returns the service that gives new nodes their certificates.
func (n *Node) newEnrolment(id string) *link.Enrolment {
	return link.NewEnrolment(n.link, link.EnrolConfig{
		Node: id, Dir: n.cfg.Knobs.TLSDir, Tokens: startedRegistry{n}, Members: startedRegistry{n}, Logger: n.cfg.Logger,
	})
}

// removed reports whether a node was removed from the cluster.
func (n *Node) removed(id string) bool {
	self := n.self.Load()
	return self != nil && self.Removed(id)
}

// register adds the services for other nodes' engines and for new nodes.
func (n *Node) register(r grpc.ServiceRegistrar) {
	n.peers.Register(r)
	n.enrolment.Register(r)
}

// startedRegistry gives the enrolment service the node's registry. The port opens
// before the registry does; until then its methods say so.
type startedRegistry struct{ n *Node }

// SpendToken implements [link.Tokens].
func (m startedRegistry) SpendToken(ctx context.Context, hash [32]byte, node string) error {
	if self := m.n.self.Load(); self != nil {
		return self.SpendToken(ctx, hash, node)
	}
	return errNotMember()
}

// Addresses implements [link.Members].
func (m startedRegistry) Addresses() map[string]string {
	if self := m.n.self.Load(); self != nil {
		return self.Addresses()
	}
	return nil
}

// Dial implements [link.Members].
func (m startedRegistry) Dial(ctx context.Context, id string) (grpc.ClientConnInterface, error) {
	if self := m.n.self.Load(); self != nil {
		return self.Dial(ctx, id)
	}
	return nil, errNotMember()
}

func errNotMember() error {
	return errdefs.New(errdefs.NotLeader, "this node isn't a member of its cluster yet")
}
