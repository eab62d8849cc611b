package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Claims gives the engine the claims of call ids.
func (n *Node) Claims() replicated.ClaimRegistry { return n.claims }

// claimRegistry implements replicated.ClaimRegistry.
type claimRegistry struct {
	*tables.ClaimWriter

	node  *Node
	table *tables.Claims
}

func newClaimRegistry(n *Node) *claimRegistry {
	r := &claimRegistry{node: n, table: n.machine.Claims()}
	self := replicated.NewHolder(n.id, NewClock().Now())
	r.ClaimWriter = tables.NewClaimWriter(tables.ClaimWriterConfig{Self: self, Table: r.table, Propose: r.propose, Leads: r.leads, Ending: n.ending})
	return r
}

func (r *claimRegistry) run() {
	select {
	case <-r.node.ready:
		r.Run()
	case <-r.node.ending:
	}
}

func (r *claimRegistry) leads() bool { return r.node.raft.State() == raft.Leader }

// propose doesn't wait until this node has applied the command, since the outcome says all.
func (r *claimRegistry) propose(c *snakepitv1.WriteClaims) (*snakepitv1.ClaimRefusals, error) {
	n := r.node
	command := &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_WriteClaims{WriteClaims: c}}
	if err := n.checkRules(command); err != nil {
		return nil, err
	}
	o, err := n.proposer.do(context.Background(), command)
	return o.Claims, err
}

// Claim implements replicated.ClaimWriter.
func (r *claimRegistry) Claim(ctx context.Context, q replicated.ClaimRequest) (c replicated.Claim, granted bool, err error) {
	if err := r.node.check(ctx); err != nil {
		return c, false, err
	}
	if r.cannotRecord() {
		return c, false, replicated.ErrUnrecorded
	}
	c, granted, err = r.ClaimWriter.Claim(ctx, q)
	switch {
	case err != nil && r.cannotRecord():
		err = replicated.ErrUnrecorded
	case errdefs.ReasonOf(err) == errdefs.OutcomeUnknown: // the writer releases the claim, if it's there
		err = errdefs.New(errdefs.NoQuorum, "the registry has lost its leader")
	}
	return c, granted, err
}

func (r *claimRegistry) cannotRecord() bool { return r.node.DiskTrouble() != nil && r.node.isAlone() }

// Read implements replicated.ClaimWriter.
func (r *claimRegistry) Read(ctx context.Context, key replicated.ClaimKey) (replicated.Claim, error) {
	err := r.node.Consistent(ctx)
	return r.Find(key), err
}

// Find implements replicated.ClaimReader.
func (r *claimRegistry) Find(key replicated.ClaimKey) replicated.Claim { return r.table.Find(key) }

// Count implements replicated.ClaimReader.
func (r *claimRegistry) Count() int {
	_, live := r.table.Clock()
	return live
}

// Others implements replicated.ClaimReader.
func (r *claimRegistry) Others() (ids []string) {
	for _, m := range r.node.machine.Members() {
		if m.ID != r.node.id && m.Status != fsm.StatusLeft {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Label implements replicated.ClaimReader.
func (r *claimRegistry) Label(id string) string {
	if m := r.node.machine.Member(id); m != nil && m.Name != "" {
		return m.Name
	}
	return id
}

// Covers implements replicated.ClaimReader.
func (r *claimRegistry) Covers(d time.Duration) bool {
	if level, _ := r.node.machine.Level(); r.node.isReady() != nil || level < replicated.RecordRules {
		return false
	}
	clock, _ := r.table.Clock()
	return d == 0 || !clock.Migrated || float64(clock.Now) > d.Seconds()
}
