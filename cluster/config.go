package cluster

import (
	"cmp"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Config says where a node keeps its registry. Only Dir must be set.
type Config struct {
	// Dir has the registry's files, and is made if it isn't there. Dir belongs to one node: the caller
	// makes sure that no other process uses it.
	Dir         string
	Node        string       // the host's name in logs and errors; empty: "local"
	MaxSessions int          // open at once; zero: 100,000; at most 1,000,000
	Logger      hclog.Logger // nil: nothing is logged

	// Transport lets other nodes join. If it's nil, this node is the only node, and listens nowhere.
	Transport *Transport
	// Join names the cluster that this node joins if it has no registry yet. If Join is nil, the node
	// begins a new cluster. The node uses Join again when it finds no member at its known address.
	Join *Join
	// Discover returns further addresses at which members are now. A start that finds no leader tries
	// them. Discover may be nil, and mustn't block.
	Discover func() []string
	// Expect is how many members the cluster is meant to have; zero: unknown. With three or more, two
	// voters both keep their votes for a while after a dead third was removed, since a replacement is due.
	Expect int
	// Token is what a new node must show to join here, unless it shows a token that was added to the
	// registry. If Token is empty, new nodes need no token.
	Token   string
	API     string           // where clients reach this host, as other nodes are told; empty: nowhere
	Machine driver.MachineID // where this host runs; nodes of one machine may adopt each other's workers
	Process driver.Process   // this host's own
	// Pools says for how many more sessions each pool has room. If Pools is nil, no pool has room. A
	// node without room is given no session of a node that is down. Pools mustn't block.
	Pools func() map[string]uint32
	// StoreFull reports whether the node has no room for the checkpoints of sessions. It's then given sessions only
	// if no other node takes them. StoreFull may be nil, and mustn't block.
	StoreFull func() bool
	// AwaitsVoters reports whether the node is new, and waits until the live voters can spare one. The leader then
	// gives the vote of a node that is down to another at once. AwaitsVoters may be nil, and mustn't block.
	AwaitsVoters func() bool
	// OnLease is told of each change of the node's lease, in order. It mustn't block,
	// nor call the node.
	OnLease func(Lease)
	// OnOwner is told of each session that this node begins or ceases to own, from one
	// goroutine; changes in quick succession may come as one.
	OnOwner func(driver.OwnerChange)
	// OnEvents is told what has happened to the cluster since this node's start, from one
	// goroutine; changes in quick succession come together. It mustn't close the node.
	OnEvents func([]fsm.Event)
	// RehomeAfter is how long the sessions of this node wait for the node while it's down, before
	// other nodes get them. It's at most 24 h.
	RehomeAfter time.Duration
	// OnOverrides is told the knobs that are set for pools on all nodes, by pool. It's called from one
	// goroutine: once the node is open, even if no knob is set, and whenever they have changed. It
	// mustn't close the node.
	OnOverrides func(map[string]map[string]string)
	// OnDisk is told why the registry takes no new sessions, as [Node.DiskTrouble] has it, and
	// nil when it takes them again. It mustn't block.
	OnDisk func(trouble error)
	// MaxRules is the highest version of the registry's rules that this node accepts. Zero stands for
	// the highest version that the program knows. MaxRules is for trying out an upgrade.
	MaxRules uint32
	// Timing says how soon other nodes are missed, for the network between the nodes and the machines
	// that they run on. "lan" is the default; "slow" waits three times as long, for machines that
	// stall; "wan" six times. All nodes of a cluster should have the same timing. It can be changed on
	// one node after the other, once all nodes know version 4 of the registry's rules.
	Timing string
	// StallAllowance is by how much this node's lease may grow after its process has stood
	// still; at most 10 s. Zero: it never grows.
	StallAllowance time.Duration
	// RemoveAfter is how long another node is down before this node removes it, provided that this
	// node leads and three voters are ready. Zero: never.
	RemoveAfter time.Duration
	// Background has Open return while a node of several has no leader yet:
	// see [Node.Ready].
	Background bool
	// Gone reports whether a process of this machine has verifiably ended. A start of this node
	// needn't wait then until the lease of its last start has ended. If Gone is nil, no process is
	// ever known to have ended.
	Gone func(driver.Process) bool
	// Clock stamps leases; nil: CLOCK_BOOTTIME where there is one.
	Clock Clock

	openDisk func() *disk // a test's disk, instead of Dir
}

const mostSessions = 1_000_000

func (c Config) withDefaults() Config {
	c.Node = cmp.Or(c.Node, defaults.Node)
	c.MaxSessions = cmp.Or(c.MaxSessions, defaults.MaxSessions)
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	c.MaxRules = cmp.Or(c.MaxRules, replicated.LatestRules)
	if c.Clock == nil {
		c.Clock = newClock()
	}
	return c
}

func (c Config) validate() error {
	if c.Dir == "" && c.openDisk == nil {
		return errdefs.New(errdefs.InvalidConfig, "the registry has no directory")
	}
	if c.MaxSessions < 0 || c.MaxSessions > mostSessions {
		return errdefs.New(errdefs.InvalidConfig, "MaxSessions %d isn't 0 to %d", c.MaxSessions, mostSessions)
	}
	if c.RehomeAfter < 0 || c.RehomeAfter > fsm.MaxRehomeAfter {
		return errdefs.New(errdefs.InvalidConfig, "RehomeAfter %s isn't 0 to %s", c.RehomeAfter, fsm.MaxRehomeAfter)
	}
	if c.StallAllowance < 0 || c.StallAllowance > maxStallAllowance {
		return errdefs.New(errdefs.InvalidConfig, "StallAllowance %s isn't 0 to %s", c.StallAllowance, maxStallAllowance)
	}
	if c.RemoveAfter < 0 {
		return errdefs.New(errdefs.InvalidConfig, "RemoveAfter %s is negative", c.RemoveAfter)
	}
	if c.MaxRules < replicated.OldestLiveRules || c.MaxRules > replicated.LatestRules {
		return errdefs.New(errdefs.InvalidConfig, "MaxRules %d isn't %d to %d", c.MaxRules, replicated.OldestLiveRules, replicated.LatestRules)
	}
	if c.Join != nil && (c.Transport == nil || len(c.Join.Addresses) == 0) {
		return errdefs.New(errdefs.InvalidConfig, "joining a cluster needs a transport and the address of a member")
	}
	if _, err := timingOf(c.Timing); err != nil {
		return err
	}
	return c.Transport.validate()
}
