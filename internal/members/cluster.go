package members

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// Cluster is a cluster as one node sees it, Self.
type Cluster struct {
	ID      string // empty: the cluster has no id yet
	Self    string // id of the node that describes the cluster
	Leader  string // id of the leader; empty: unknown
	Term    uint64
	Last    uint64 // index of the last entry in Self's log
	Commit  uint64 // index of the last entry that a majority is known to have
	Applied uint64 // index of the last command that Self has applied
	Level   uint32 // version of the registry's rules that all nodes have agreed on
	// Generation is the generation of epochs. It grows whenever a log is lost. A
	// restore of an older backup must exceed it.
	Generation uint64
	Tokens     int    // number of tokens with which a node can still join
	Lease      Lease  // of Self
	Nodes      []Node // by name
	// Reports are the warnings that single nodes have sent, by their ids, such as that another node is
	// Unreachable for them. Hear collects them, and Judge makes Warnings of them.
	Reports map[string][]Warning
	// Memory counts the copies of checkpoints. Hear takes the worst of what the nodes have counted.
	Memory checkpoint.Census

	State    State
	Summary  string // a sentence
	Advice   string // what to do if the cluster doesn't work; else empty
	Warnings []Warning

	Survives     int  // how many nodes may be lost at once, whichever they are
	SurvivesZone bool // any one zone may be lost
}

// State sums the cluster's state up.
type State string

// The states.
const (
	OK       State = "ok"
	Degraded State = "degraded"  // it works, and Warnings say what is wrong
	NoLeader State = "no_leader" // a majority answers, and has no leader yet
	NoQuorum State = "no_quorum" // no majority of the voters answers and can write
)

// Lease is a node's right to own sessions.
type Lease struct {
	Held    bool
	Endless bool          // the node is the only member
	Left    time.Duration // until it ends, unless it's renewed or endless
}

// Node is one node of a cluster.
type Node struct {
	ID          string
	Name        string // for people
	Address     string // where other nodes reach it
	API         string // where clients reach it; empty: only on its machine
	Status      string // "up", "draining", "pausing", "down" or "left"
	Member      bool   // false for a node that has left, or is being added
	Voter       bool
	Leader      bool
	Incarnation uint64
	Sessions    uint64           // number of sessions that the node owns
	Answers     bool             // it has answered Self
	Applied     uint64           // zero: unknown
	Renewed     *time.Duration   // time since its lease was renewed, as the leader knows it; nil: unknown
	Version     string           // of its program; empty: unknown
	Rules       uint32           // the newest version of the registry's rules that it knows
	Machine     string           // the same for all nodes of one machine
	Unverified  int              // processes of its workers whose end hasn't been seen
	Disk        Disk             // the disk that has its registry
	LeaseHeld   bool             // known only for nodes that have answered
	LeaseLength time.Duration    // how long its leases last; zero: unknown
	Timing      string           // its knob timing; empty: unknown
	Zone        string           // its knob zone
	Copies      int              // number of sessions of whose checkpoint it keeps a live copy
	Drain       replicated.Drain // before Judge, each drain is moving
}

// Disk is the disk with a node's registry. The zero value means unknown.
type Disk struct {
	Free, Size uint64        // bytes
	Write      time.Duration // how long a running write has taken so far, or the last one took
}

// Warning is one thing that is wrong with a cluster.
type Warning struct {
	Kind string // for programs
	Node string // id of the node that it's about; empty: the whole cluster
	Text string // what is wrong
	Hint string // what to do
}

// Label returns the node's name for people, which another node may have too. For a node without a name it
// returns the id.
func (n Node) Label() string {
	if n.Name != "" {
		return n.Name
	}
	return n.ID
}

// Reference is what names a node in a command: its name if no other node has it, else
// its id.
func (c *Cluster) Reference(n Node) string {
	for _, other := range c.Nodes {
		sharesName := other.Name == n.Name && other.ID != n.ID
		if n.Name == "" || sharesName {
			return n.ID
		}
	}
	return n.Label()
}

// serves reports whether the node may own sessions, according to the registry.
func (n Node) serves() bool {
	return n.Status == "up" || n.Status == "draining" || n.Status == "pausing"
}

// cannotWrite reports whether the node answers, and its disk is full or hangs. Under each timing, a
// disk hangs when a write outlasts a lease.
func (n Node) cannotWrite() bool {
	return n.Answers && (n.Disk.isFull() || n.Disk.Write > max(n.LeaseLength, time.Second))
}

// Node finds a node by its id.
func (c *Cluster) Node(id string) (Node, bool) {
	for _, n := range c.Nodes {
		if n.ID == id {
			return n, true
		}
	}
	return Node{}, false
}

// Lag is how many commands a node is behind the node that has applied the most; zero if
// that's unknown.
func (c *Cluster) Lag(n Node) uint64 {
	if n.Applied == 0 {
		return 0
	}
	furthest := c.Applied
	for _, other := range c.Nodes {
		furthest = max(furthest, other.Applied)
	}
	return furthest - min(n.Applied, furthest)
}
