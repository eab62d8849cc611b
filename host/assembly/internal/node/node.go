package node

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/formation"
	"github.com/snakepit-go/snakepit/host/assembly/internal/takeover"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	"github.com/snakepit-go/snakepit/plugin"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Config describes a node. All fields must be set.
type Config struct {
	Knobs    config.Settings // the knobs with which the host was started
	Named    bool            // the knob node is set; otherwise the node is named after its address
	Version  string
	Machine  driver.MachineID
	Dir      string   // the folder of the registry
	RunBases []string // the folders in which the hosts of this machine have their run folders
	Launcher *plugin.Launcher
	Logger   hclog.Logger

	SecretFile     string // the path of cluster_secret_file; empty: the node joins with a token
	DefaultTLSDir  string // serves a node without tls_dir
	NamedByMachine bool   // the knob node was derived from the machine's name

	OnEvent      func(members.Event)                // gets each event of the cluster
	OnOverrides  func(map[string]map[string]string) // is cluster.Config.OnOverrides
	Upgrading    func() bool                        // reports whether another process is about to take over
	FailingPools func() []string                    // lists the pools that the host should serve and can't; it's called only after Bind
	Reports      func() []members.Warning           // lists the host's own warnings for the cluster's status; it's called only after Bind
	StopHost     func()                             // begins the host's shutdown, and doesn't block
	Services     func(grpc.ServiceRegistrar)        // adds the host's services for other nodes; may be nil
	Evacuate     func(context.Context) error        // gives other nodes the last copies of the sessions' memory; it's called only after Bind
	IsRevoked    func(*access.Certificate) bool     // is link.Config.IsRevoked
}

// Node holds the parts that a host has only as a member of a cluster.
type Node struct {
	cfg       Config
	isMember  bool            // the node belonged to a cluster before this start
	join      *cluster.Join   // nil: the node founds a cluster if it has none
	formation *formation.Node // nil: the node has no secret

	link         *link.Link
	enrolment    *link.Enrolment
	certificates *certificateLock // held until Stop
	peers        *rpc.PeerServer
	relay        relayServer
	leaseFeed    *leaseFeed
	events       *eventHistory
	self         atomic.Pointer[cluster.Node] // nil until the registry is open; the port answers before that

	engine    *host.Host // nil until Bind
	isBound   atomic.Bool
	store     atomic.Pointer[memorystore.Store] // nil until UseMemoryStore
	survivors *takeover.Survivors               // nil until Bind
	cuts      *cuts                             // nil before ConfigureEngine

	cancel   context.CancelFunc // ends the port
	linking  sync.WaitGroup
	linkLost chan error // capacity 1: the error that ended the port

	voterWait    voterWait
	leaving      atomic.Bool            // the membership ends with the host
	drainTrouble atomic.Pointer[string] // why the last attempt of a drain has left sessions here; nil: it hasn't
	left         chan error             // capacity 1: the result of leaving the cluster
	diskChanged  chan struct{}          // capacity 1: the disk is full, or isn't any more
}

// Listen gets the node's certificate if it needs one, and opens the cluster's port. ctx bounds only
// that: the port stays open until Stop. After an error there is nothing to stop.
func Listen(ctx context.Context, cfg Config) (*Node, error) {
	k, log := cfg.Knobs, cfg.Logger
	n := &Node{
		cfg: cfg, peers: rpc.NewPeerServer(log.Named("peers")),
		leaseFeed: newLeaseFeed(cfg.Launcher, log.Named("lease"), cluster.NewClock(), cluster.LeaseGrace(k.Timing)),
		events:    &eventHistory{log: log.Named("cluster"), emit: cfg.OnEvent},
		linkLost:  make(chan error, 1), left: make(chan error, 1), diskChanged: make(chan struct{}, 1),
	}
	n.relay.Dial = n.dialDirectly
	id, err := cluster.NodeID(cfg.Dir)
	if err != nil {
		return nil, err
	}
	belongs, err := cluster.Belongs(cfg.Dir)
	if err != nil {
		return nil, err
	}
	n.isMember = belongs != ""
	if err := n.prepareJoin(ctx, id); err != nil {
		return nil, err
	}
	if err := n.openLink(ctx, id); err != nil {
		n.certificates.release()
		return nil, err
	}
	n.enrolment = n.newEnrolment(id)
	n.start(ctx)
	return n, nil
}

// Addr is the address where other nodes and clients reach this node.
func (n *Node) Addr() string { return n.link.Addr() }

// API is the listener for clients at the cluster's port.
func (n *Node) API() net.Listener { return n.link.API() }

// LostPort gets the error that has ended the port.
func (n *Node) LostPort() <-chan error { return n.linkLost }

// Stop closes the port and waits for its goroutines. The registry must be closed
// before.
func (n *Node) Stop() {
	n.cancel()
	n.linking.Wait()
	n.peers.Wait()
	n.relay.Wait()
	n.certificates.release()
}

func (n *Node) openLink(ctx context.Context, id string) error {
	identity, err := n.loadIdentity(ctx, id)
	if err != nil {
		return err
	}
	k := n.cfg.Knobs
	n.link, err = link.Listen(ctx, link.Config{
		Node: id, Identity: identity, Addr: config.WithPort(k.ClusterListen), Advertise: config.WithPort(k.ClusterAdvertise),
		Removed: n.removed, IsRevoked: n.cfg.IsRevoked, Logger: n.cfg.Logger,
	})
	return err
}

// start accepts connections until Stop.
func (n *Node) start(ctx context.Context) {
	var live context.Context
	live, n.cancel = context.WithCancel(context.WithoutCancel(ctx))
	n.linking.Go(func() {
		if err := n.link.Run(live); err != nil {
			n.linkLost <- errdefs.Wrap(errdefs.Internal, err, "the cluster's port")
		}
	})
	if n.formation != nil {
		n.formation.Register(n.enrolment)
		n.linking.Go(func() { n.formation.Watch(live, n.link.Addr()) })
	}
	n.linking.Go(func() { _ = n.enrolment.Run(live) }) // its error is the port's
}
