package fsm

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The limits of what nodes offer. They're part of the rules, so all nodes have the same limits.
const (
	maxToolSet  = 96 << 10 // bytes of one set
	maxToolSets = 256      // of all nodes
	maxOffered  = 64       // sets of one node
	maxTools    = 32768    // of one node
	maxToolsV3  = 4096     // the same, before version 4 of the rules
)

// Sum is a SHA-256.
type Sum [sha256.Size]byte

func sumFromWire(b []byte) (s Sum, ok bool) {
	return s, copy(s[:], b) == len(s) && len(b) == len(s)
}

// toolSet is a part of what nodes offer. Its content is opaque to the log, and named by its
// SHA-256, which the machine computes itself. So a set is stored once, however many nodes
// offer it. It never changes.
type toolSet struct {
	content []byte
	tools   []driver.OfferedTool
}

// offer holds the sets that one node offers, and the sets that the node has stored since and
// doesn't offer yet. An offer never changes.
type offer struct {
	sets, stored []Sum
}

// storeTools keeps a set. When a node stores more sets than it can offer, the first of them
// are given up.
func (s *state) storeTools(c *snakepitv1.StoreTools) Outcome {
	if err := s.checkServes(c.GetId(), c.GetIncarnation()); err != nil {
		return refused(err)
	}
	hash := Sum(sha256.Sum256(c.GetContent()))
	if s.toolSets[hash] == nil {
		set, err := s.toolSetOf(c.GetContent())
		if err != nil {
			return refused(err)
		}
		s.toolSets[hash] = set
	}
	was := s.offer(c.GetId())
	if slices.Contains(was.stored, hash) {
		return Outcome{}
	}
	stored := append(slices.Clone(was.stored), hash)
	s.offers[c.GetId()] = &offer{was.sets, stored[max(0, len(stored)-maxOffered):]}
	s.sweepTools()
	return Outcome{}
}

func (s *state) toolSetOf(content []byte) (*toolSet, *errdefs.Error) {
	if len(content) > maxToolSet {
		return nil, errdefs.New(errdefs.PayloadTooLarge, "a set of tools of %d bytes, where %d is the limit", len(content), maxToolSet)
	}
	if len(s.toolSets) >= maxToolSets {
		e := errdefs.New(errdefs.QueueFull, "the nodes offer %d different sets of tools already", maxToolSets)
		e.Hint = "nodes with the same adapters share their sets"
		return nil, e
	}
	set := readToolSet(content)
	if set == nil {
		return nil, errdefs.New(errdefs.InvalidArguments, "what is to be stored is no set of tools")
	}
	return set, nil
}

// readToolSet gives nil for bytes that aren't a set.
func readToolSet(content []byte) *toolSet {
	w := &snakepitv1.ToolSet{}
	if proto.Unmarshal(content, w) != nil || len(w.GetTools()) > maxToolsV3 {
		return nil
	}
	set := &toolSet{content: bytes.Clone(content)}
	for _, t := range w.GetTools() {
		set.tools = append(set.tools, offeredFromWire(t))
	}
	return set
}

// offerTools lets a node offer sets that are stored. An offer is taken whole or refused
// whole.
func (s *state) offerTools(c *snakepitv1.OfferTools) Outcome {
	if err := s.checkServes(c.GetId(), c.GetIncarnation()); err != nil {
		return refused(err)
	}
	if len(c.GetSets()) > maxOffered {
		return refused(errdefs.New(errdefs.PayloadTooLarge, "node %q offers %d sets of tools, where %d is the limit", names.Cut(c.GetId()), len(c.GetSets()), maxOffered))
	}
	limit := maxTools
	if s.level() < 4 {
		limit = maxToolsV3
	}
	next := &offer{}
	tools := 0
	for _, b := range c.GetSets() {
		hash, ok := sumFromWire(b)
		set := s.toolSets[hash]
		if !ok || set == nil {
			return refused(errdefs.New(errdefs.Conflict, "a set of tools that node %q offers isn't stored", names.Cut(c.GetId())))
		}
		tools += len(set.tools)
		if tools > limit {
			return refused(errdefs.New(errdefs.PayloadTooLarge, "node %q offers more than %d tools", names.Cut(c.GetId()), limit))
		}
		next.sets = append(next.sets, hash)
	}
	s.offers[c.GetId()] = next
	s.sweepTools()
	s.watch.noteNodes()
	return Outcome{}
}

// withdrawOffer forgets what a node offered.
func (s *state) withdrawOffer(id string) {
	if s.offers[id] == nil {
		return
	}
	delete(s.offers, id)
	s.sweepTools()
}

// sweepTools erases the sets that no node offers or has stored to offer.
func (s *state) sweepTools() {
	s.catalogue++
	used := map[Sum]bool{}
	for _, o := range s.offers {
		for _, hash := range o.sets {
			used[hash] = true
		}
		for _, hash := range o.stored {
			used[hash] = true
		}
	}
	maps.DeleteFunc(s.toolSets, func(hash Sum, _ *toolSet) bool { return !used[hash] })
}

func (s *state) offer(id string) *offer {
	if o := s.offers[id]; o != nil {
		return o
	}
	return &offer{}
}

// serves reports whether a node serves under an incarnation.
func (s *state) serves(id string, incarnation uint64) bool {
	known := s.nodes[id]
	return known != nil && known.Incarnation == incarnation && known.Serves()
}

// checkServes refuses a node that doesn't serve under an incarnation.
func (s *state) checkServes(id string, incarnation uint64) *errdefs.Error {
	if s.serves(id, incarnation) {
		return nil
	}
	return errdefs.New(errdefs.Fenced, "node %q serves nothing under incarnation %d", names.Cut(id), incarnation)
}

// MissingToolSets gives the places of the sums that a node doesn't offer yet, and whether
// it offers exactly these sums.
func (m *Machine) MissingToolSets(id string, sums []Sum) (places []int, offered bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	o := m.state.offer(id)
	for i, hash := range sums {
		if !slices.Contains(o.sets, hash) {
			places = append(places, i)
		}
	}
	return places, slices.Equal(o.sets, sums)
}

// offered is what all nodes offered at one state of the registry.
type offered struct {
	at    uint64
	tools []driver.NodeTool
}

// NodeTools lists the tools of all nodes that are up, sorted by name. It leaves out the node
// except. The list is kept until a node or an offer changes. So every call must pass the same except.
func (m *Machine) NodeTools(except string) []driver.NodeTool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if known := m.offered.Load(); known != nil && known.at == m.state.catalogue {
		return known.tools
	}
	var all []driver.NodeTool
	for id, o := range m.state.offers {
		if row := m.state.nodes[id]; id == except || row == nil || row.Status != StatusUp {
			continue
		}
		for _, hash := range o.sets {
			for _, t := range m.state.toolSets[hash].tools {
				all = append(all, driver.NodeTool{OfferedTool: t, Node: id})
			}
		}
	}
	slices.SortFunc(all, func(a, b driver.NodeTool) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Pool, b.Pool), strings.Compare(a.Node, b.Node))
	})
	m.offered.Store(&offered{m.state.catalogue, all})
	return all
}
