package cluster

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// addressBook knows where nodes are. It prefers the address that a node gave by Introduce when it
// started, which is the newest, and otherwise uses the registry. So all addresses may change at once,
// as long as each start is given one address of another node. Raft's configuration has the addresses at
// which nodes joined; see membership.address.
type addressBook struct {
	machine *fsm.Machine
	self    string                    // this node
	own     string                    // this node's address
	seeds   []string                  // of members, from the configuration
	raft    atomic.Pointer[raft.Raft] // nil: Raft hasn't started

	mu         sync.Mutex // guards all below
	introduced map[string]introduction
	noted      uint64 // how many introductions there were
}

// introduction is the address that a node gave for itself.
type introduction struct {
	address     string
	incarnation uint64 // the node's incarnation at that time; a later registration overrides address
	applied     uint64 // the index that this node had applied at that time
	order       uint64 // grows with each introduction
}

func newAddressBook(m *fsm.Machine, self, own string, join *Join) *addressBook {
	b := &addressBook{machine: m, self: self, own: own, introduced: map[string]introduction{}}
	if join != nil {
		b.seeds = join.Addresses
	}
	return b
}

// note keeps the address that a node gave for itself. A full book first drops the nodes that are no members.
func (b *addressBook) note(id, address string) {
	if id == "" || address == "" || len(id)+len(address) > 1024 {
		return
	}
	incarnation, applied := uint64(0), b.machine.Index()
	if m := b.machine.Member(id); m != nil {
		incarnation = m.Incarnation
	}
	var members []string
	for _, m := range b.machine.Members() {
		if m.Status != fsm.StatusLeft {
			members = append(members, m.ID)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.introduced) >= fsm.MaxNodes {
		maps.DeleteFunc(b.introduced, func(id string, _ introduction) bool { return !slices.Contains(members, id) })
	}
	if _, known := b.introduced[id]; known || len(b.introduced) < fsm.MaxNodes {
		b.noted++
		b.introduced[id] = introduction{address, incarnation, applied, b.noted}
	}
}

// ServerAddr implements [raft.ServerAddressProvider]. A member whose address another member has taken gets
// its id for an address, which can't be dialled. Raft would otherwise count that other member's answers twice.
func (b *addressBook) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	address := b.address(string(id))
	if address == "" {
		return "", fsm.UnknownNode(string(id))
	}
	if string(id) != b.self && b.isTaken(address, string(id)) {
		return raft.ServerAddress(id), nil
	}
	return raft.ServerAddress(address), nil
}

// isTaken reports whether another member than id is at an address.
func (b *addressBook) isTaken(address, id string) bool {
	if address == b.own {
		return true
	}
	r := b.raft.Load()
	if r == nil {
		return false
	}
	there := b.nodeAt(address, serversOf(r))
	return there != "" && there != id
}

// address returns the address of a node, or "" if it isn't known.
func (b *addressBook) address(id string) string {
	if id == b.self {
		return b.own
	}
	row := b.machine.Member(id)
	if said, ok := b.introduction(id, row); ok {
		return said.address
	}
	if row != nil {
		return row.Address
	}
	return ""
}

// nodeAt returns the id of the node at an address, or "" if no node is known there. An address
// outlives its node: the registry keeps the rows of nodes that have left, and introductions stay while there
// is room. So only the members of Raft's configuration count, which are the nodes that Raft dials.
func (b *addressBook) nodeAt(address string, configured []raft.Server) string {
	found := ""
	if address == b.own {
		found = b.self // another member at this address comes first: its messages must not reach this node
	}
	var newest []uint64
	for _, s := range configured {
		id := string(s.ID)
		if id == b.self || cmp.Or(b.address(id), string(s.Address)) != address {
			continue
		}
		if age := b.recency(id); slices.Compare(age, newest) >= 0 {
			found, newest = id, age
		}
	}
	return found
}

// recency is greater for the member that has named its address later, by an introduction or by its
// registration. It's an index of the log, and then the order of the introductions at that index.
func (b *addressBook) recency(id string) []uint64 {
	row := b.machine.Member(id)
	if said, ok := b.introduction(id, row); ok || row == nil {
		return []uint64{said.applied, said.order}
	}
	return []uint64{fsm.IndexOf(row.Incarnation), 0}
}

// introduction gives the address that a node gave for itself, unless its row is newer.
func (b *addressBook) introduction(id string, row *fsm.Member) (said introduction, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	said, ok = b.introduced[id]
	rowIsNewer := row != nil && row.Incarnation != said.incarnation
	if !ok || rowIsNewer {
		return introduction{}, false
	}
	return said, true
}

// all lists the addresses at which other nodes may be, the addresses of members first.
func (b *addressBook) all(configured []raft.Server) []string {
	var all []string
	add := func(address string) {
		if address != "" && address != b.own && !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	b.mu.Lock()
	ids := slices.Sorted(maps.Keys(b.introduced))
	b.mu.Unlock()
	for _, id := range ids {
		add(b.address(id))
	}
	for _, m := range b.machine.Members() {
		if m.Status != fsm.StatusLeft {
			add(b.address(m.ID))
		}
	}
	for _, address := range b.seeds {
		add(address)
	}
	for _, s := range configured {
		add(string(s.Address))
	}
	return all
}

// unreachable refuses a request to a node whose address isn't known.
func unreachable(id string) error {
	return errdefs.New(errdefs.HostUnreachable, "this node knows no address of node %q", id)
}
