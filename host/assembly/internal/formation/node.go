package formation

import (
	"cmp"
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Config describes a node. All addresses have a port.
type Config struct {
	ID         string
	Name       string
	Named      bool // the name is from the configuration, and not the machine's
	Listen     string
	Advertise  string   // empty: Listen, or the machine's address if Listen names none
	Join       []string // addresses, or names that may have several
	Expect     int      // how many nodes found a cluster; zero: this node founds one only without Join
	SecretFile string
	Dir        string // the folder of the registry
	TLSDir     string
	OwnsTLSDir bool                 // TLSDir is in the data directory, so no other node uses it
	Registry   func() *cluster.Node // returns nil until the registry is open
	Enrol      link.EnrolConfig     // answers newcomers that come with a token while this node waits
	Logger     hclog.Logger
}

// profile is what a node says about itself.
type profile = snakepitv1.FormingNode

// Node is one node's part in forming a cluster.
type Node struct {
	cfg      Config
	log      *notices
	secret   *secretFile
	cluster  string        // the cluster that the node belonged to before this start; empty: none
	alone    bool          // as cluster.Alone said before this start
	admitter chan struct{} // has capacity 1; a send takes the right to admit a node

	mu       sync.Mutex // guards all below
	address  string
	promise  promise
	entered  bool
	heardOf  map[string]time.Time // addresses that other nodes have named, and when they last did
	peers    []peer               // the nodes that answered the last survey
	warnings []members.Warning
}

// New reads the secret and what the node has promised. Errors: invalid_config; those of [cluster.Open].
func New(cfg Config) (_ *Node, err error) {
	n := &Node{
		cfg: cfg, log: newNotices(cfg.Logger), secret: &secretFile{path: cfg.SecretFile},
		admitter: make(chan struct{}, 1), heardOf: map[string]time.Time{},
	}
	if _, err := n.secret.key(); err != nil {
		return nil, err
	}
	if n.cluster, err = cluster.Belongs(cfg.Dir); err != nil {
		return nil, err
	}
	if n.alone, err = cluster.Alone(cfg.Dir); err != nil {
		return nil, err
	}
	if n.cluster == "" {
		n.promise, err = readPromise(cfg.Dir)
	}
	return n, err
}

// self is this node as other nodes are told.
func (n *Node) self() *profile {
	p := &profile{
		Id: n.cfg.ID, Name: n.cfg.Name, Named: n.cfg.Named, Expect: uint32(n.cfg.Expect), //nolint:gosec // at most 7
		Cluster: n.cluster, HasRegistry: n.alone, Signs: link.HasAuthority(n.cfg.TLSDir),
	}
	p.Certified = p.GetSigns() || link.CheckNode(n.cfg.TLSDir, n.cfg.ID) == nil
	if p.GetCluster() == "" && n.cfg.Registry() != nil {
		p.Cluster, _ = cluster.Belongs(n.cfg.Dir) // after an error it stays unknown
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	p.Address, p.Pledge = n.address, n.promise.Pledge
	p.Member = n.entered || n.promise.Founded || n.cluster != ""
	return p
}

// awaitAddress waits until the machine has an address, which it may lack early in its boot.
func (n *Node) awaitAddress(ctx context.Context) error {
	n.awaitListedAddress(ctx)
	for !n.locate(ctx, n.cfg.Listen, func() resolved { return resolve(ctx, n.cfg.Join, briefLookup) }) {
		n.log.tell("this node waits for its machine to get an address other than loopback; cluster_advertise can name one")
		if !sleep.For(ctx, retryEvery) {
			return errdefs.Ended(ctx, "while this node waited for an address")
		}
	}
	return nil
}

// awaitListedAddress waits a while for the interface with this node's former address, if join names that
// address by its number. Another interface may come up first, and a member chooses its address only once.
func (n *Node) awaitListedAddress(ctx context.Context) {
	if _, chooses := wildcardPort(cmp.Or(n.cfg.Advertise, n.cfg.Listen)); !chooses {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, interfaceWait)
	defer cancel()
	for lacksListedAddress(n.cfg.Join, certifiedAddresses(n.cfg.TLSDir), interfaceAddresses()) && sleep.For(ctx, retryEvery) {
		n.log.tell("this node waits for its machine to get the address that it has in join")
	}
}

// locate decides at which address other nodes reach this node, which listens at listen. It reports whether
// there is such an address.
func (n *Node) locate(ctx context.Context, listen string, join func() resolved) bool {
	address := cmp.Or(n.cfg.Advertise, listen)
	if port, ok := wildcardPort(address); ok {
		ip := machineAddress(ctx, join(), certifiedAddresses(n.cfg.TLSDir))
		if !ip.IsValid() {
			return false
		}
		address = netip.AddrPortFrom(ip, port).String()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.address = address
	return true
}
