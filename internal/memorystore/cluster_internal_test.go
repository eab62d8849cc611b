package memorystore

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// network is stores that share a registry, and reach each other by gRPC.
type network struct {
	tb       testing.TB
	registry *registry

	mu    sync.Mutex // guards nodes, and the fields of each that tests change
	nodes []*testNode
}

type testNode struct {
	*rig

	net      *network
	conn     *grpc.ClientConn
	requests atomic.Int32
	puts     atomic.Int32
	messages atomic.Int32 // of all puts

	member  Member
	hasPool bool
	fault   func(context.Context) error // answers each request, if it's set
}

// newNetwork makes the nodes a, b and c, of which a owns the sessions. Only b has their pool, so that
// copies go there first.
func newNetwork(tb testing.TB) (n *network, a, b, c *testNode) {
	tb.Helper()
	n = &network{tb: tb, registry: newRegistry()}
	n.registry.owner = "a"
	a, b, c = n.add("a"), n.add("b"), n.add("c")
	b.hasPool = true
	return n, a, b, c
}

func (n *network) add(id string) *testNode {
	node := &testNode{net: n, member: Member{ID: id, Machine: "machine of " + id}}
	node.rig = makeRig(n.tb, n.registry, filepath.Join(n.tb.TempDir(), "memory"), func(c *Config) { c.Cluster = node })
	node.peers.patience = giveUpAfter // A slow machine mustn't change which node is asked.
	node.serveOnly()
	var service Server
	service.Bind(node.Store)
	server := grpc.NewServer(grpc.WaitForHandlers(true), grpc.UnaryInterceptor(node.unary), grpc.StreamInterceptor(node.stream))
	snakepitv1.RegisterMemoryServer(server, &service)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(n.tb, err)
	go func() { _ = server.Serve(listener) }()
	node.conn, err = grpc.NewClient("passthrough:///"+listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(n.tb, err)
	n.tb.Cleanup(func() {
		_ = node.conn.Close()
		server.Stop()
	})
	n.change(func() { n.nodes = append(n.nodes, node) })
	return node
}

func (n *network) change(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
}

func (n *network) find(id string) (node *testNode) {
	n.change(func() {
		node = n.nodes[slices.IndexFunc(n.nodes, func(other *testNode) bool { return other.member.ID == id })]
	})
	return node
}

func (n *network) wantNodes(id driver.SessionID, want ...string) {
	n.tb.Helper()
	if got := slices.Sorted(slices.Values(n.registry.row(n.tb, id).Nodes)); !slices.Equal(got, want) {
		n.tb.Fatalf("the record of %s has the nodes %v; want %v", id, got, want)
	}
}

func (n *testNode) ID() string { return n.member.ID }

func (n *testNode) Members() (all []Member) {
	n.net.change(func() {
		for _, other := range n.net.nodes {
			all = append(all, other.member)
		}
	})
	return all
}

func (n *testNode) HasPool(node, _ string) bool { return n.net.find(node).hasPool }

func (n *testNode) Dial(_ context.Context, node string) (grpc.ClientConnInterface, error) {
	return n.net.find(node).conn, nil
}

func (n *testNode) setState(s State) { n.net.change(func() { n.member.State = s }) }

func (n *testNode) setFault(fault func(context.Context) error) {
	n.net.change(func() { n.fault = fault })
}

func (n *testNode) leave() {
	n.net.change(func() { n.net.nodes = slices.DeleteFunc(n.net.nodes, func(other *testNode) bool { return other == n }) })
}

func (n *testNode) intercept(ctx context.Context) error {
	n.requests.Add(1)
	var fault func(context.Context) error
	n.net.change(func() { fault = n.fault })
	if fault == nil {
		return nil
	}
	return errdefs.ToStatus(fault(ctx))
}

func (n *testNode) unary(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if err := n.intercept(ctx); err != nil {
		return nil, err
	}
	return next(ctx, request)
}

func (n *testNode) stream(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	if err := n.intercept(stream.Context()); err != nil {
		return err
	}
	n.puts.Add(1)
	return next(service, countedStream{stream, &n.messages})
}

type countedStream struct {
	grpc.ServerStream

	messages *atomic.Int32
}

func (s countedStream) RecvMsg(m any) error {
	s.messages.Add(1)
	return s.ServerStream.RecvMsg(m)
}

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func failWith(reason errdefs.Reason) func(context.Context) error {
	return func(context.Context) error { return errdefs.New(reason, "a fault of the test") }
}

func (r *rig) fillDisk() { r.disk.space = func(string) (free, size int64) { return 0, 1 << 30 } }

func TestReplicateSendsOnlyWhatTheOtherNodeLacks(t *testing.T) {
	n, a, b, c := newNetwork(t)
	a.save("ann", dict("a", "b", "a"))
	a.save("ann", dict("a", "b", "c"))
	n.wantNodes("ann", "a", "b")
	if got := b.messages.Load(); got != 2+3 {
		t.Errorf("%d messages; want 2 manifests and 3 chunks", got)
	}
	a.setState(Down)
	b.wantMemory("ann", "a", "b", "c")
	wantMissing(t, c.cfg.Dir)
	n.registry.close(t, "ann")
	b.settle()
	b.wantFiles(0, 0)
}

func TestManifestOfSeveralPiecesReachesOtherNodes(t *testing.T) {
	_, a, b, c := newNetwork(t)
	w := dict("a")
	w.layout = strings.Repeat("L", maxLayout)
	a.save("ann", w)
	b.wantFiles(1, 1)
	c.wantMemory("ann", "a")
}

func TestSoleMemberNeedsNoCopy(t *testing.T) {
	n, a, b, c := newNetwork(t)
	b.leave()
	c.leave()
	a.save("ann", dict("a"))
	n.wantNodes("ann", "a")
}

func TestCopyPrefersAnotherMachineAndThenTheNodesOfTheRow(t *testing.T) {
	n, a, b, _ := newNetwork(t)
	b.member.Machine = a.member.Machine
	a.peers.noteFailure("c") // A stall a moment ago is no reason to keep both copies on one machine.
	a.save("ann", dict("a"))
	n.wantNodes("ann", "a", "c")
	a.peers.noteFailure("b")
	n.change(func() { b.member.Machine = "another" })
	a.save("ann", dict("b"))
	n.wantNodes("ann", "a", "c")
}

func TestCopyGoesToTheNextNodeAndSkipsTheFailedOneAfterwards(t *testing.T) {
	for name, spoil := range map[string]func(*testNode){
		"down":     func(b *testNode) { b.setState(Down) },
		"stopping": func(b *testNode) { b.setState(Stopping) },
		"full":     (*testNode).fillDisk,
		"hung":     func(b *testNode) { b.setFault(hang) },
	} {
		t.Run(name, func(t *testing.T) {
			n, a, b, c := newNetwork(t)
			a.peers.patience = hedgeAfter
			spoil(b)
			a.save("ann", dict("a"))
			n.wantNodes("ann", "a", "c")
			c.wantFiles(1, 1)
			b.wantFiles(0, 0)
			if a.peers.isHealthy(b.member) {
				t.Error("the node would be asked first again")
			}
		})
	}
}

func TestReplicateSaysWhyNoNodeTakesACopy(t *testing.T) {
	n, a, b, c := newNetwork(t)
	stored, err := a.receive("ann", dict("a"))
	must(t, err)
	replicate := func() error {
		nodes, err := a.Replicate(t.Context(), stored.Manifest, n.registry.row(t, "ann"))
		if !slices.Equal(nodes, []string{"a"}) {
			t.Errorf("nodes %v", nodes)
		}
		return err
	}
	b.fillDisk()
	c.setState(Down)
	wantReason(t, replicate(), errdefs.DiskFull, "on node b, a checkpoint needs", "on node c, it's down", "max_memory_store")
	b.setFault(func(ctx context.Context) error {
		b.setState(Down)
		return hang(ctx)
	})
	wantReason(t, replicate(), errdefs.HostUnreachable, "on node b, it's down")
	if c.requests.Load() != 0 {
		t.Error("a node that is down was asked")
	}
}

func TestDamagedChunkIsNeverCopied(t *testing.T) {
	n, a, b, _ := newNetwork(t)
	stored, err := a.receive("ann", dict("a", "b"))
	must(t, err)
	a.damage("b")
	_, err = a.Replicate(t.Context(), stored.Manifest, n.registry.row(t, "ann"))
	wantReason(t, err, errdefs.NotFound, "damaged")
	await(func() bool { return len(b.copiesIn) == 0 })
	b.wantFiles(0, 0)
}

func TestDamagedFileOfAnotherSessionDoesNotCountAsACopy(t *testing.T) {
	_, a, b, c := newNetwork(t)
	c.setState(Down)
	a.save("ann", dict("a", "b"))
	b.damage("a")
	a.save("bob", dict("a", "c"))
	a.setState(Down)
	b.wantMemory("bob", "a", "c")
}

func TestReadFetchesAndStoresWhatIsMissingOrDamaged(t *testing.T) {
	_, a, b, c := newNetwork(t)
	stored := a.save("ann", dict("a", "b", "c"))
	a.damage("a")
	b.damage("b")
	c.wantMemory("ann", "a", "b", "c")
	must(t, errors.Join(os.WriteFile(a.disk.manifestPath(stored.Manifest), []byte("?"), 0o600), os.Remove(a.pathOf("c"))))
	b.setState(Down) // Only c is left, which the record doesn't name.
	a.wantMemory("ann", "a", "b", "c")
	c.setState(Down)
	a.wantMemory("ann", "a", "b", "c")
}

func TestReadGoesPastANodeThatHangs(t *testing.T) {
	_, a, _, c := newNetwork(t)
	a.save("ann", dict("a", "b", "c"))
	a.setFault(hang)
	c.peers.patience = hedgeAfter
	c.wantMemory("ann", "a", "b", "c")
}

func TestNodeWithoutRoomStillServesAFetchedCheckpoint(t *testing.T) {
	_, a, _, c := newNetwork(t)
	a.save("ann", dict("a", "b"))
	c.fillDisk()
	c.wantMemory("ann", "a", "b")
	c.wantFiles(0, 0)
}

func TestReadSaysWhichChunkNobodyHas(t *testing.T) {
	_, a, b, c := newNetwork(t)
	a.save("ann", dict("a", "b"))
	must(t, os.Remove(a.pathOf("b")))
	b.damage("b")
	_, err := a.read("ann")
	wantWords(t, err, fmt.Sprintf("chunk %x", sha256.Sum256([]byte("b"))), a.cfg.Dir+", it's missing",
		"on node b, it's damaged", "on node c, it's missing", "closing the session starts it anew")
	wantMissing(t, c.cfg.Dir)
	b.setState(Down)
	_, err = a.read("ann")
	wantWords(t, err, "on node b, it's down", "call again")
}

func TestNodeRefusesMalformedRequests(t *testing.T) {
	_, a, _, _ := newNetwork(t)
	stored := a.save("ann", dict("a"))
	client := snakepitv1.NewMemoryClient(a.conn)
	_, err := client.Check(t.Context(), &snakepitv1.MemoryCheckRequest{Manifest: []byte("../x")})
	wantReason(t, errdefs.FromStatus(err), errdefs.Protocol)
	_, err = client.ReadChunk(t.Context(), &snakepitv1.MemoryReadChunkRequest{Chunk: stored.Manifest[:], Size: 1 << 31})
	wantReason(t, errdefs.FromStatus(err), errdefs.Protocol)
	stream, err := client.Put(t.Context())
	must(t, err)
	must(t, stream.Send(&snakepitv1.MemoryPutRequest{Manifest: stored.Manifest[:], ManifestSize: 1 << 31}))
	_, err = stream.Recv()
	wantReason(t, errdefs.FromStatus(err), errdefs.Protocol)
	_, err = new(Server).Check(t.Context(), &snakepitv1.MemoryCheckRequest{Manifest: stored.Manifest[:]})
	wantReason(t, errdefs.FromStatus(err), errdefs.HostUnreachable, "still starting")
}

func TestSecondCopyWaitsForANodeThatIsStarting(t *testing.T) {
	n, a, b, c := newNetwork(t)
	c.leave()
	b.setFault(func(context.Context) error {
		if b.requests.Load() > 2 {
			return nil
		}
		_, err := new(Server).bound()
		return err
	})
	a.save("ann", dict("a"))
	n.wantNodes("ann", "a", "b")
}
