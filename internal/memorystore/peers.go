package memorystore

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// backoffFor is how long a node that has failed or stalled is asked last.
const backoffFor = 10 * time.Second

// Cluster is the store's view of the nodes. Only Dial blocks.
type Cluster interface {
	// ID is this node's.
	ID() string
	// Members lists the nodes that haven't left, with this one, in the same order on each node.
	Members() []Member
	// HasPool reports whether a node serves a pool.
	HasPool(node, pool string) bool
	// Dial returns the connection to a node, which the caller doesn't close.
	Dial(ctx context.Context, node string) (grpc.ClientConnInterface, error)
}

// Member is a node of the cluster.
type Member struct {
	ID          string
	Name        string // for people
	Machine     string // nodes with the same value may lose their disks together
	Zone        string // likewise; empty: unknown
	Incarnation uint64 // changes with each start
	State       State
	IsVoter     bool
	IsPausing   bool // it stops for an upgrade, and is back at once
	HasDrain    bool // an operator is about to switch it off, so other nodes are to get its copies
}

// State says whether a node can be asked.
type State int

// The states.
const (
	Up       State = iota
	Stopping       // it drains or restarts: it keeps its copies, and is asked last
	Down           // it isn't asked
)

// peers remembers which nodes have failed lately.
type peers struct {
	Cluster

	patience time.Duration // hedgeAfter, except in tests

	mu        sync.Mutex        // guards all below
	broken    map[string]uint64 // the incarnations of the nodes whose last request has failed, and not merely stalled
	failedAt  map[string]time.Time
	smallPuts map[string]*batcher // by node
}

func newPeers(c Cluster) *peers {
	return &peers{Cluster: c, patience: hedgeAfter, failedAt: map[string]time.Time{}, broken: map[string]uint64{}, smallPuts: map[string]*batcher{}}
}

// members returns this node, the other nodes that can be asked, and a failure for each that is down.
// self is the zero value while the registry doesn't know this node.
func (p *peers) members() (self Member, others []Member, down failures) {
	for _, m := range p.Members() {
		switch {
		case m.ID == p.ID():
			self = m
		case m.State == Down:
			down = append(down, failure{m, errDown()})
		default:
			others = append(others, m)
		}
	}
	return self, others, down
}

func (p *peers) isDown(node string) bool {
	return !slices.ContainsFunc(p.Members(), func(m Member) bool { return m.ID == node && m.State != Down })
}

func errDown() error { return errdefs.New(errdefs.HostUnreachable, "it's down") }

func (p *peers) noteFailure(node string) {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	for other, at := range p.failedAt {
		if now.Sub(at) >= backoffFor {
			delete(p.failedAt, other)
		}
	}
	p.failedAt[node] = now
}

// noteOutcome remembers whether the last request to a node has failed.
func (p *peers) noteOutcome(m Member, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		delete(p.broken, m.ID)
	} else {
		p.broken[m.ID] = m.Incarnation
	}
}

// isBroken reports whether the last request to this start of a node has failed.
func (p *peers) isBroken(m Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	incarnation, hasFailed := p.broken[m.ID]
	return hasFailed && incarnation == m.Incarnation
}

// isHealthy reports whether a node is up, and hasn't failed lately.
func (p *peers) isHealthy(m Member) bool {
	p.mu.Lock()
	at, hasFailed := p.failedAt[m.ID]
	p.mu.Unlock()
	return m.State == Up && (!hasFailed || time.Since(at) >= backoffFor)
}

// sortBy sorts nodes by criteria, of which an earlier one outweighs all later ones. Equal nodes
// keep their order.
func sortBy(nodes []Member, criteria func(Member) []bool) {
	scores := make(map[string]int, len(nodes))
	for _, m := range nodes {
		for _, isMet := range criteria(m) {
			scores[m.ID] *= 2
			if isMet {
				scores[m.ID]++
			}
		}
	}
	slices.SortStableFunc(nodes, func(a, b Member) int { return cmp.Compare(scores[b.ID], scores[a.ID]) })
}

// failure is why a node didn't do what it was asked.
type failure struct {
	node Member
	err  error
}

// mayPass reports whether the node may give another answer later.
func (f failure) mayPass() bool { return errdefs.ReasonOf(f.err) != errdefs.NotFound }

func (f failure) isStarting() bool { return errdefs.Of(f.err).Message == errStarting.Error() }

type failures []failure

// String lists the nodes with their reasons.
func (fs failures) String() string {
	texts := make([]string, len(fs))
	for i, f := range fs {
		texts[i] = "on node " + cmp.Or(f.node.Name, f.node.ID) + ", " + errdefs.Of(f.err).Message
	}
	return strings.Join(texts, "; ")
}
