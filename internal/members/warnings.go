package members

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The kinds of warnings. Programs may rely on them. More may be added.
const (
	NodeDown    = "node_down"   // its lease has ended
	Unreachable = "unreachable" // it's up, and doesn't answer Self
	NoLease     = "no_lease"    // it answers, and may own no session
	Draining    = "draining"    // it gets no new sessions
	Pausing     = "pausing"     // it restarts, and keeps its sessions
	Behind      = "behind"      // it can't keep up with the log
	DiskLow     = "disk_low"    // the disk with its registry is almost full
	DiskSlow    = "disk_slow"   // writes to it hang
	Unverified  = "unverified"  // processes that may still run
	TwoNodes    = "two_nodes"   // the cluster can't lose the only node that votes
	EvenVoters  = "even_voters" // an even number of voters survives no more losses than one voter fewer
	VersionMix  = "version_mix" // an upgrade isn't finished
	TimingMix   = "timing_mix"  // a change of the knob timing isn't finished
	OneMachine  = "one_machine" // one machine runs the majority
	NoSpare     = "no_spare"    // the next loss ends the majority
)

// LowDisk is the free space below which the disk of a registry is said to be almost full: twice
// what a registry may take.
const LowDisk = 256 << 20

const (
	slowDisk = 200 * time.Millisecond // a slower write endangers leases
	fullDisk = 4 << 20                // with less room a node hands over what it serves
)

func (c *Cluster) warnings(v voting) []Warning {
	var all []Warning
	for _, n := range c.Nodes {
		all = append(all, c.aboutNode(n)...)
		if stage, w := c.judgeDrain(n, v); stage != "" {
			all = append(all, w)
		}
	}
	all = append(all, c.aboutMemory()...)
	all = append(all, c.aboutZones(v)...)
	all = append(all, c.aboutReports()...)
	all = append(all, c.aboutVoters(v)...)
	all = append(all, c.aboutVersions()...)
	all = append(all, c.aboutTimings()...)
	return append(all, c.aboutMachines(v)...)
}

// aboutNode lists what is wrong with one node. For a node that is down it lists only
// what may be the cause.
func (c *Cluster) aboutNode(n Node) []Warning {
	var all []Warning
	warn := func(kind, text, hint string) { all = append(all, Warning{kind, n.ID, n.Label() + " " + text, hint}) }
	if n.Unverified > 0 && !n.Answers { // A node that runs sees to its own processes.
		warn(Unverified, "has left "+processes(n.Unverified)+" that nobody has seen end",
			"start a host on its machine, which ends them; or, once that machine is off for certain: `snakepit cluster forget "+c.Reference(n)+"`")
	}
	switch {
	case !n.Member:
		return all
	case n.Status == "down" && n.cannotWrite():
		warn(NodeDown, "is down, since it can't write to its disk"+voteNote(n), "make room on that disk, or repair it: then the node takes part again by itself")
		return append(all, aboutDisk(n)...)
	case n.Status == "down" && n.Answers:
		warn(NodeDown, "is down"+voteNote(n), "it runs, and gets no lease: look at the network between it and the leader, and at its log")
		return append(all, aboutDisk(n)...)
	case n.Status == "down":
		warn(NodeDown, "is down"+voteNote(n), "start it again; when it's lost for good: `snakepit cluster remove "+c.Reference(n)+"`")
		return all
	case n.Status == "pausing":
		warn(Pausing, "is being started anew, and keeps its sessions meanwhile", "nothing: they move to others if it isn't back in time")
		return all
	case !n.Answers:
		warn(Unreachable, "doesn't answer "+c.label(c.Self)+", and isn't known to be down"+voteNote(n), "look at the network between them, and whether it runs at "+n.Address)
		return all
	case n.Status == "draining" && n.Drain == "":
		warn(Draining, "drains: it gets no new sessions", drainHint(n))
	}
	if !n.LeaseHeld && c.hasLeader() && !n.cannotWrite() {
		warn(NoLease, "has no lease, and serves no session", "it gets one when it reaches "+c.label(c.Leader)+"; if it stays so, look at the network between them and at its log")
	}
	if lag := c.Lag(n); lag > maxLag {
		warn(Behind, fmt.Sprintf("is %d entries behind, and can't take over", lag), "it catches up by itself; if it doesn't, look at its disk and network")
	}
	return append(all, aboutDisk(n)...)
}

// voteNote says that a lost node's vote still counts.
func voteNote(n Node) string {
	if n.Voter {
		return ", and its vote still counts"
	}
	return ""
}

func drainHint(n Node) string {
	if n.Disk.isFull() {
		return "make room on its disk: then it takes part again"
	}
	return "nothing, while it's about to stop; else start it again"
}

func (d Disk) isFull() bool { return d.Size > 0 && d.Free < fullDisk }

func aboutDisk(n Node) []Warning {
	var all []Warning
	if d := n.Disk; d.Size > 0 && d.Free < LowDisk {
		all = append(all, Warning{DiskLow, n.ID, n.Label() + " has " + size(d.Free) + " left on the disk of its registry", "make room: when there is none, it takes no new sessions, and others get those that it has"})
	}
	if d := n.Disk; d.Write > slowDisk && !d.isFull() { // writes to a full disk wait for room
		all = append(all, Warning{DiskSlow, n.ID, n.Label() + "'s disk takes " + span(d.Write) + " for a write", "look at the disk, or what else uses it; another node leads meanwhile, if one has a better disk"})
	}
	return all
}

func (c *Cluster) aboutVoters(v voting) []Warning {
	switch all := c.members(); {
	case len(all) == 2:
		return []Warning{{TwoNodes, "", "two nodes can't outvote each other: one of them votes, and must not be lost", "add a third: `snakepit cluster token`, then `snakepit serve --join` there"}}
	case len(v.voters) > 0 && len(v.voters)%2 == 0:
		return []Warning{{EvenVoters, "", fmt.Sprintf("%d nodes vote, and survive the loss of no more than %d would", len(v.voters), len(v.voters)-1), "nothing for a minute: the leader makes them an odd number; else a node that isn't well keeps it from that"}}
	case len(v.voters) > 1 && v.spare() <= 0 && len(v.unwritable) > 0:
		return []Warning{{NoSpare, "", "every voter that can write is needed: the loss of another one stops all sessions", unwritableAdvice(v)}}
	case len(v.voters) > 1 && v.spare() == 0:
		return []Warning{{NoSpare, "", "every voter that answers is needed: the loss of another one stops all sessions", "bring a node back, or add one, before anything else"}}
	}
	return nil
}

// aboutVersions lists which nodes run which version, if they differ.
func (c *Cluster) aboutVersions() []Warning {
	text := c.differences("run", func(n Node) string { return n.Version })
	if text == "" {
		return nil
	}
	return []Warning{{VersionMix, "", text, fmt.Sprintf("finish the upgrade: until then the registry stays at version %d of its rules", c.Level)}}
}

// aboutTimings lists which nodes use which timing, if they differ.
func (c *Cluster) aboutTimings() []Warning {
	text := c.differences("use", func(n Node) string { return n.Timing })
	if text == "" {
		return nil
	}
	return []Warning{{TimingMix, "", "timings differ: " + text, "set the same `timing` on all nodes, and run `snakepit upgrade` on one after the other"}}
}

// differences says which members have which value. It returns "" if all known values are the same.
func (c *Cluster) differences(verb string, value func(Node) string) string {
	by := map[string][]string{}
	for _, n := range c.members() {
		if v := value(n); v != "" {
			by[v] = append(by[v], n.Label())
		}
	}
	if len(by) < 2 {
		return ""
	}
	var parts []string
	for _, v := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, list(by[v], "and")+" "+verb+verbEnding(len(by[v]))+" "+v)
	}
	return strings.Join(parts, ", ")
}

// verbEnding is the ending of a verb whose subject is n things.
func verbEnding(n int) string {
	if n == 1 {
		return "s"
	}
	return ""
}

// aboutMachines warns if the loss of one machine ends the majority.
func (c *Cluster) aboutMachines(v voting) []Warning {
	by := map[string][]string{}
	for _, n := range v.voters {
		if n.Machine != "" {
			by[n.Machine] = append(by[n.Machine], n.Label())
		}
	}
	for _, machine := range slices.Sorted(maps.Keys(by)) {
		if on := by[machine]; len(on) > 1 && len(v.voters)-len(on) < v.majority() {
			return []Warning{{OneMachine, "", list(on, "and") + " run on one machine: its loss is the loss of the majority", "fine for a test; else put each on a machine of its own"}}
		}
	}
	return nil
}
