package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// view shows the cluster as this host's node sees it.
type view struct{ n *Node }

var (
	_ rpc.ClusterView    = view{}
	_ rpc.ClusterHistory = view{}
)

// Events implements rpc.ClusterHistory.
func (v view) Events() []members.Event {
	all, names := v.n.events.list(), map[string]string{}
	for _, n := range v.View().Nodes {
		names[n.ID] = n.Name
	}
	for i := range all { // a node's name may have been unknown at that time
		e := &all[i]
		if e.Node == e.NodeID {
			e.Node = cmp.Or(names[e.NodeID], e.Node)
		}
		if e.To == e.ToID {
			e.To = cmp.Or(names[e.ToID], e.To)
		}
	}
	return all
}

// View implements rpc.ClusterView. It's empty until the node is open.
func (v view) View() members.Cluster {
	registry := v.n.self.Load()
	if registry == nil {
		return members.Cluster{}
	}
	o, left := registry.Overview(), registry.LeaseLeft()
	c := members.Cluster{
		ID: o.Cluster, Self: o.ID, Leader: o.Leader, Term: o.Term, Last: o.Last, Commit: o.Commit, Applied: o.Applied, Level: o.Level, Generation: o.Generation,
		Tokens: countOpenTokens(registry.Tokens()),
	}
	c.Lease.Held, c.Lease.Endless = left > 0, left == cluster.Forever
	if !c.Lease.Endless {
		c.Lease.Left = left
	}
	c.Warnings = append(v.warnings(registry), v.n.drainReports()...)
	renewals, unverified := registry.Renewals(), v.unverified(registry)
	for _, m := range o.Members {
		one := nodeOf(m)
		one.Leader, one.Unverified = m.ID == o.Leader, unverified[m.ID]
		if age, known := renewals[m.ID]; known {
			one.Renewed = &age
		}
		if m.ID == o.ID {
			one.Answers, one.LeaseHeld, one.Applied = true, c.Lease.Held, o.Applied
			one.Version, one.Disk = v.n.cfg.Version, datadir.DiskOf(v.n.cfg.Dir)
			one.Timing = v.n.cfg.Knobs.Timing
			one.Disk.Write = max(o.DiskHangs, o.DiskWrite)
		}
		one.Zone = replicated.ZoneOf(registry.Records(), m.ID)
		if replicated.HasDrain(registry.Records(), m.ID) {
			one.Drain = replicated.DrainMoving
		}
		c.Nodes = append(c.Nodes, one)
	}
	v.n.addMemory(&c)
	return c
}

// warnings lists what only this node knows. Reports without a hint are facts, which members.Cluster.Judge compares.
func (v view) warnings(registry *cluster.Node) (all []members.Warning) {
	warn := func(kind, text, hint string) {
		all = append(all, members.Warning{Kind: kind, Node: registry.ID(), Text: text, Hint: hint})
	}
	if v.n.formation != nil {
		all = append(all, v.n.formation.Warnings()...)
	}
	warn("id_knobs", fmt.Sprintf("call_ids=%s with result_ttl=%s", v.n.cfg.Knobs.CallIDs, v.n.cfg.Knobs.ResultTTL), "")
	if registry.Behind() {
		warn(members.Behind, "its copy of the registry is behind, so its tokens and code may be outdated",
			"it catches up by itself, and isn't ready meanwhile; if it doesn't, look at its disk and network")
	}
	if trouble := errdefs.Of(v.n.storeTrouble()); trouble != nil {
		warn(replicated.ReportStoreFull, "it has no room for checkpoints: "+trouble.Message,
			"its sessions and their checkpoints go to nodes with room, if there are any; "+trouble.Hint)
	}
	if v.n.isBound.Load() {
		for _, w := range v.n.cfg.Reports() {
			warn(w.Kind, w.Text, w.Hint)
		}
		for _, name := range v.n.cfg.FailingPools() {
			warn(string(errdefs.NoWorkers), "pool "+name+" has no workers, or they keep crashing", "`snakepit status` and `snakepit pools` on that node say why")
		}
		for _, p := range v.n.engine.Status().Pools {
			isOfPool := func(t driver.NodeTool) bool { return t.Pool == p.Name }
			if !slices.ContainsFunc(registry.NodeTools(), isOfPool) && slices.ContainsFunc(v.n.engine.Tools(p.Name), isPoolTool) {
				warn("sole_pool", p.Name, "")
			}
		}
	}
	return all
}

func isPoolTool(t driver.OfferedTool) bool { return t.Pool != "" }

func nodeOf(m cluster.MemberOverview) members.Node {
	return members.Node{
		ID: m.ID, Name: m.Name, Address: m.Address, API: m.API, Status: string(m.Status), Member: m.Joined, Voter: m.Voter,
		Incarnation: m.Incarnation, Sessions: m.Sessions, Rules: m.MaxVersion, Machine: m.Machine.Machine, LeaseLength: m.LeaseLength,
	}
}

// countOpenTokens counts the tokens that still let a node join.
func countOpenTokens(tokens []cluster.Token) (n int) {
	for _, t := range tokens {
		if len(t.Spent) < t.Uses {
			n++
		}
	}
	return n
}

// unverified counts, for each node, the processes whose end hasn't been seen.
func (v view) unverified(registry *cluster.Node) map[string]int {
	all := map[string]int{}
	processes, err := registry.Processes(context.Background())
	if err != nil {
		return all // the registry has ended; the request fails elsewhere
	}
	for _, p := range processes {
		if p.Unverified {
			all[p.Owner.Node]++
		}
	}
	return all
}

// Dial implements rpc.ClusterView.
func (v view) Dial(ctx context.Context, node string) (grpc.ClientConnInterface, error) {
	return v.n.registry().Dial(ctx, node)
}
