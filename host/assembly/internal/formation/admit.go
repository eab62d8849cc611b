package formation

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// crowded is the number of recorded nodes from which on all that have left are forgotten. The registry
// has room for 64.
const crowded = 48

// admit answers a node that has proved the secret. A member needs no token, and so no majority.
func (n *Node) admit(ctx context.Context, k key, p *profile) (token string, a authority, err error) {
	registry := n.cfg.Registry()
	if err := n.checkApplicant(registry, p); err != nil {
		return "", authority{}, err
	}
	if p.GetCluster() == "" {
		if token, err = n.admitNew(ctx, registry, k, p); err != nil {
			return "", authority{}, err
		}
	}
	if link.HasAuthority(n.cfg.TLSDir) {
		a, err = readAuthority(n.cfg.TLSDir)
	}
	who := []any{"name", p.GetName(), "id", p.GetId(), "address", names.Cut(p.GetAddress())}
	if token == "" { // the registry has no trace of this
		n.log.tell("the member "+p.GetName()+" has shown the secret, and was given the authority's key", who...)
	} else {
		n.log.Info("a new node was admitted by the cluster's secret", who...)
	}
	return token, a, err
}

func (n *Node) checkApplicant(registry *cluster.Node, p *profile) error {
	switch {
	case registry == nil:
		return errdefs.New(errdefs.NotLeader, "that member is still starting")
	case names.CheckID("node", p.GetId()) != nil || !names.Valid(p.GetName()):
		return errdefs.New(errdefs.InvalidArguments, "a node needs an id and a name")
	case p.GetCluster() != "" && p.GetCluster() != n.self().GetCluster():
		return errdefs.New(errdefs.WrongCluster, "node %s is of another cluster", p.GetName())
	case registry.Removed(p.GetId()):
		e := errdefs.New(errdefs.NodeRemoved, "node %s was removed from the cluster", p.GetName())
		e.Hint = "start it with an empty data directory; if a new node of the same name has replaced it, give it another name too"
		return e
	}
	return nil
}

// admitNew makes room for a new node, and returns a token that is spent on that node. The token is the
// same for each request, so a node that asks again fills no table.
func (n *Node) admitNew(ctx context.Context, registry *cluster.Node, k key, p *profile) (string, error) {
	select {
	case n.admitter <- struct{}{}:
		defer func() { <-n.admitter }()
	case <-ctx.Done():
		return "", errdefs.Ended(ctx, "while another node was admitted")
	}
	if registry.Overview().Leader == "" || registry.Consistent(ctx) != nil {
		e := errdefs.New(errdefs.NoQuorum, "the cluster lives, but has no majority")
		e.Hint = "start its other members. If most have lost their disks, stop a node that has its own, run `snakepit cluster recover` there, and start it again"
		return "", e
	}
	if err := n.makeRoom(ctx, registry, p); err != nil {
		return "", err
	}
	if err := checkAddress(registry.Members(), p); err != nil {
		return "", err
	}
	token := hex.EncodeToString(k.sign(forToken, []byte(p.GetId())))
	hash := sha256.Sum256([]byte(token))
	if err := registry.AddToken(ctx, cluster.Token{Hash: hash, Label: p.GetName() + ", by the cluster's secret", Uses: 1}); err != nil {
		return "", err
	}
	return token, registry.SpendToken(ctx, hash, p.GetId())
}

// makeRoom removes a new node's former self, once that is down. The new node has another id, so it
// inherits no vote that it may have forgotten.
func (n *Node) makeRoom(ctx context.Context, registry *cluster.Node, p *profile) error {
	former := formerSelf(registry.Members(), p)
	if former == nil {
		return nil
	}
	if former.Serves() {
		return checkNamesake(ctx, registry, former, p)
	}
	if err := forgetLeft(ctx, registry, former.Name); err != nil {
		return err
	}
	if err := registry.Remove(ctx, former.ID); err != nil {
		return err
	}
	n.log.Error("a node came back without its disk, and takes its former self's place", "name", p.GetName(), "former", former.ID, "now", p.GetId())
	return registry.Consistent(ctx) // so that this node shows the removal
}

// formerSelf finds the member that a new node may have been: the one with its name and address, or else
// the only one with its name. A member that never had a name is named after its address. An address alone
// says nothing, since a new pod may get that of a pod that is restarting.
func formerSelf(rows []fsm.Member, p *profile) *fsm.Member {
	namesakes := slices.DeleteFunc(rows, func(m fsm.Member) bool {
		return m.Status == fsm.StatusLeft || (m.Name != p.GetName() && m.Name != p.GetAddress())
	})
	if slices.ContainsFunc(namesakes, func(m fsm.Member) bool { return m.ID == p.GetId() }) {
		return nil // it has joined, and ended before it wrote that down
	}
	for _, m := range namesakes {
		if len(namesakes) == 1 || m.Address == p.GetAddress() {
			return &m
		}
	}
	return nil
}

// checkAddress refuses a new node at another member's address.
func checkAddress(rows []fsm.Member, p *profile) error {
	for _, m := range rows {
		if m.Address == p.GetAddress() && m.ID != p.GetId() && m.Status != fsm.StatusLeft {
			e := errdefs.New(errdefs.Exists, "the address %s is that of the member %s", m.Address, m.Name)
			e.Hint = "this node joins once that member runs elsewhere, or after `snakepit cluster remove " + m.Name + "`"
			return e
		}
	}
	return nil
}

// checkNamesake refuses a new node while a member with its name has a lease. Nodes on one machine may
// share the machine's name, if the member answers and so is no former self.
func checkNamesake(ctx context.Context, registry *cluster.Node, m *fsm.Member, p *profile) error {
	if m.ID != registry.ID() && !answers(ctx, registry, m.ID) {
		return errdefs.New(errdefs.Exists, "the member %s at %s doesn't answer, and is replaced when its lease has ended", m.Name, m.Address)
	}
	if !p.GetNamed() {
		return nil
	}
	e := errdefs.New(errdefs.Exists, "a living member has the name %q, at %s", m.Name, m.Address)
	e.Hint = ownNameHint
	return e
}

func answers(ctx context.Context, registry *cluster.Node, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, greetWait)
	defer cancel()
	conn, err := registry.Dial(ctx, id)
	if err == nil {
		_, err = snakepitv1.NewNodeClient(conn).Introduce(ctx, &snakepitv1.IntroduceRequest{})
	}
	return err == nil
}

// forgetLeft erases the records of a node's earlier selves, so that it can lose its disk any number of
// times. A record with processes that may still run stays while there is room.
func forgetLeft(ctx context.Context, registry *cluster.Node, name string) error {
	processes, err := registry.Processes(ctx)
	if err != nil {
		return err
	}
	rows := registry.Members()
	for _, m := range rows {
		hasProcesses := slices.ContainsFunc(processes, func(p driver.ProcessRecord) bool { return p.Owner.Node == m.ID })
		needless := len(rows) >= crowded || (m.Name == name && !hasProcesses)
		if m.Status != fsm.StatusLeft || !needless {
			continue
		}
		if err := registry.Forget(ctx, m.ID); err != nil {
			return err
		}
	}
	return nil
}
