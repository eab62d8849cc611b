package backend

import "github.com/snakepit-go/snakepit/internal/members"

// ClusterStatus is how a cluster is, as `cluster status -o json` shows it.
type ClusterStatus struct {
	State      string           `json:"state" doc:"ok, degraded (works, see warnings), no_leader or no_quorum"`
	Summary    string           `json:"summary" doc:"the state as a sentence"`
	Advice     string           `json:"advice" doc:"what to do if the cluster doesn't work; empty if it does"`
	Cluster    string           `json:"cluster" doc:"the cluster's id"`
	Node       string           `json:"node" doc:"id of the node that answers"`
	Leader     string           `json:"leader" doc:"id of the leader; empty if no leader is known"`
	Term       uint64           `json:"term" doc:"Raft term"`
	Last       uint64           `json:"last" doc:"index of the last log entry on this node"`
	Commit     uint64           `json:"commit" doc:"index of the last log entry that a majority is known to have"`
	Applied    uint64           `json:"applied" doc:"index of the last command that this node applied"`
	Level      uint32           `json:"level" doc:"version of the registry's rules that all nodes agreed on"`
	Generation uint64           `json:"generation" doc:"generation of fencing tokens, which grows with each restore or recovery; cluster restore takes it as --past"`
	Tokens     int              `json:"tokens" doc:"join tokens that can still be used"`
	Lease      leaseStatus      `json:"lease" doc:"the answering node's right to serve sessions"`
	Nodes      []nodeStatus     `json:"nodes" doc:"all nodes, by name"`
	Warnings   []clusterWarning `json:"warnings" doc:"what is wrong"`
	Survives   *survival        `json:"survives,omitempty" doc:"what may be lost now; absent if the node's version doesn't say"`
	Memory     *copyCounts      `json:"memory,omitempty" doc:"the copies of the sessions' checkpoints; absent if the node's version doesn't say"`
}

// survival is what a cluster may lose.
type survival struct {
	Nodes int  `json:"nodes" doc:"how many nodes at once, whichever they are"`
	Zone  bool `json:"zone" doc:"any one zone"`
}

// copyCounts is a checkpoint.Census.
type copyCounts struct {
	Wanted     int `json:"wanted_copies" doc:"the knob memory_copies, or the number of nodes if that is less"`
	Sessions   int `json:"sessions" doc:"sessions that have a checkpoint"`
	Fewest     int `json:"fewest_copies" doc:"live copies of the checkpoint that has the fewest; 0 without sessions"`
	Short      int `json:"short" doc:"sessions with a live copy, and with fewer than wanted"`
	Missing    int `json:"missing" doc:"sessions without a live copy"`
	InOneZone  int `json:"in_one_zone" doc:"sessions whose live copies aren't known to be in two zones"`
	Unsaved    int `json:"unsaved" doc:"sessions whose last attempt at a checkpoint has failed, or has left out keys"`
	Unloadable int `json:"unloadable" doc:"sessions whose checkpoint didn't load at their last call"`
}

// leaseStatus is a node's right to serve sessions.
type leaseStatus struct {
	Held    bool    `json:"held" doc:"the node may serve sessions"`
	Endless bool    `json:"endless" doc:"true if the node is the only member, so that its lease needs no renewal"`
	Left    float64 `json:"left" doc:"seconds until the lease ends unless it's renewed"`
}

// nodeStatus is how a node is.
type nodeStatus struct {
	ID          string     `json:"id" doc:"the node's id"`
	Name        string     `json:"name" doc:"its name, from the knob node"`
	Address     string     `json:"address" doc:"where other nodes reach it"`
	APIAddress  string     `json:"api_address" doc:"where clients reach it; empty if only clients on its machine can"`
	Machine     string     `json:"machine" doc:"identifies the machine; equal for nodes on the same one"`
	Status      string     `json:"status" doc:"up, draining, pausing, down or left"`
	Member      bool       `json:"member" doc:"false if the node has left, or is still being added"`
	Voter       bool       `json:"voter" doc:"it votes"`
	Leader      bool       `json:"leader" doc:"it leads"`
	Answers     bool       `json:"answers" doc:"true if the node that you asked could reach this node"`
	LeaseHeld   bool       `json:"lease_held" doc:"it may serve sessions; known only if it answers"`
	Incarnation uint64     `json:"incarnation" doc:"a counter that grows each time the node registers with the cluster"`
	Sessions    uint64     `json:"sessions" doc:"sessions that it owns"`
	Applied     uint64     `json:"applied" doc:"index of the last command that it applied; 0: unknown"`
	Behind      uint64     `json:"behind" doc:"log entries that it has yet to apply"`
	LeaseAge    *float64   `json:"lease_age" doc:"seconds since its lease was renewed; null: unknown"`
	LeaseLength float64    `json:"lease_length" doc:"length of its leases in seconds, which grows after its machine has stalled; 0: unknown"`
	Timing      string     `json:"timing" doc:"the value of its knob timing; empty: unknown"`
	Version     string     `json:"version" doc:"version of its program; empty: unknown"`
	Rules       uint32     `json:"rules" doc:"newest version of the registry's rules that it knows"`
	Unverified  int        `json:"unverified" doc:"processes of its workers whose end nobody has confirmed"`
	Disk        diskStatus `json:"disk" doc:"the disk with its registry"`
	Zone        string     `json:"zone,omitempty" doc:"the value of its knob zone, if it has one"`
	Copies      int        `json:"copies,omitempty" doc:"sessions of whose checkpoint it keeps a live copy, if there are any"`
	Drain       string     `json:"drain,omitempty" doc:"only after cluster drain: moving, blocked, or done when the node may be switched off"`
}

// diskStatus is the disk under a node's registry.
type diskStatus struct {
	FreeBytes uint64  `json:"free_bytes" doc:"free space"`
	SizeBytes uint64  `json:"size_bytes" doc:"size of the disk"`
	WriteTime float64 `json:"write_time" doc:"seconds that the latest write took, or has taken so far"`
}

// clusterWarning is something that's wrong.
type clusterWarning struct {
	Kind string `json:"kind" doc:"the kind of warning, for scripts"`
	Node string `json:"node" doc:"id of the node that it's about; empty: the whole cluster"`
	Text string `json:"text" doc:"what is wrong"`
	Hint string `json:"hint" doc:"what to do"`
}

// NewClusterStatus shows how a cluster is.
func NewClusterStatus(c members.Cluster) ClusterStatus {
	out := ClusterStatus{
		State: string(c.State), Summary: c.Summary, Advice: c.Advice, Cluster: c.ID, Node: c.Self, Leader: c.Leader, Term: c.Term, Last: c.Last,
		Commit: c.Commit, Applied: c.Applied, Level: c.Level, Generation: c.Generation, Tokens: c.Tokens, Nodes: []nodeStatus{}, Warnings: []clusterWarning{},
		Lease: leaseStatus{Held: c.Lease.Held, Endless: c.Lease.Endless, Left: Seconds(c.Lease.Left)},
	}
	if c.Memory.Wanted > 0 {
		out.Survives, out.Memory = &survival{c.Survives, c.SurvivesZone}, new(copyCounts(c.Memory))
	}
	for _, n := range c.Nodes {
		out.Nodes = append(out.Nodes, nodeOf(c, n))
	}
	for _, w := range c.Warnings {
		out.Warnings = append(out.Warnings, clusterWarning(w))
	}
	return out
}

func nodeOf(c members.Cluster, n members.Node) nodeStatus {
	out := nodeStatus{
		ID: n.ID, Name: n.Name, Address: n.Address, APIAddress: n.API, Machine: n.Machine, Status: n.Status, Member: n.Member, Voter: n.Voter,
		Leader: n.Leader, Answers: n.Answers, LeaseHeld: n.LeaseHeld, Incarnation: n.Incarnation, Sessions: n.Sessions,
		Applied: n.Applied, Behind: c.Lag(n), Version: n.Version, Rules: n.Rules, Unverified: n.Unverified,
		LeaseLength: Seconds(n.LeaseLength), Timing: n.Timing, Zone: n.Zone, Copies: n.Copies, Drain: string(n.Drain),
		Disk: diskStatus{FreeBytes: n.Disk.Free, SizeBytes: n.Disk.Size, WriteTime: Seconds(n.Disk.Write)},
	}
	if n.Renewed != nil {
		age := Seconds(*n.Renewed)
		out.LeaseAge = &age
	}
	return out
}
