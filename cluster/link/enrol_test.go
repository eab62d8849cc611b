package link_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// testCluster is a cluster's registry as enrolment needs it: tokens and the nodes'
// addresses.
type testCluster struct {
	mu     sync.Mutex
	tokens map[[32]byte]string // the node that each was spent on, by hash
	nodes  map[string]string
}

func newTestCluster() *testCluster {
	return &testCluster{tokens: map[[32]byte]string{}, nodes: map[string]string{}}
}

// addToken makes a token valid, and returns its text.
func (c *testCluster) addToken(t link.Token) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tokens[t.SecretHash()] = ""
	return t.String()
}

func (c *testCluster) spentOn(t link.Token) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tokens[t.SecretHash()]
}

// SpendToken implements [link.Tokens].
func (c *testCluster) SpendToken(_ context.Context, hash [32]byte, node string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	on, known := c.tokens[hash]
	if !known || on != "" && on != node {
		return errdefs.New(errdefs.PermissionDenied, "the token isn't known, or has no use left")
	}
	c.tokens[hash] = node
	return nil
}

// memberView is the testCluster as one of its nodes sees it.
type memberView struct {
	*testCluster
	t    *testing.T
	link *link.Link
}

// Addresses implements [link.Members].
func (s memberView) Addresses() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.nodes)
}

// Dial implements [link.Members].
func (s memberView) Dial(_ context.Context, id string) (grpc.ClientConnInterface, error) {
	address := s.Addresses()[id]
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return s.link.DialNode(ctx, address, id) }))
	if err == nil {
		s.t.Cleanup(func() { _ = conn.Close() })
	}
	return conn, err
}

// startMember starts a node that answers newcomers. dir is its folder of certificates;
// empty: it has none.
func (c *testCluster) startMember(t *testing.T, id, dir string) *link.Link {
	t.Helper()
	var who *link.Identity
	if dir != "" {
		who = loadIdentity(t, link.NodeFiles(dir))
	}
	l := startLink(t, who)
	c.mu.Lock()
	c.nodes[id] = l.Addr()
	c.mu.Unlock()
	e := link.NewEnrolment(l, link.EnrolConfig{Node: id, Dir: dir, Tokens: c, Members: memberView{c, t, l}})
	nodes := grpc.NewServer(grpc.Creds(link.Credentials()))
	e.Register(nodes)
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	var serving sync.WaitGroup
	serving.Go(func() { _ = nodes.Serve(l.Nodes()) })
	serving.Go(func() {
		if err := e.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { cancel(); nodes.Stop(); serving.Wait() })
	return l
}

// startCluster starts a cluster of one node, which has the authority's key.
func startCluster(t *testing.T) (*testCluster, *link.Link, string) {
	t.Helper()
	_, dir := newAuthority(t)
	if _, err := link.IssueNode(dir, "one", []string{"127.0.0.1"}); err != nil {
		t.Fatal(err)
	}
	cluster := newTestCluster()
	return cluster, cluster.startMember(t, "one", dir), dir
}

// joinWithTimeout calls [link.Join], and ends it after 20 seconds.
func joinWithTimeout(t *testing.T, addrs []string, token, dir, node string) ([]string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	return link.Join(ctx, addrs, token, dir, node, "127.0.0.1", "db.example")
}

func TestNewcomerGetsACertificateForAToken(t *testing.T) {
	t.Parallel()
	cluster, one, _ := startCluster(t)
	token, dir := one.NewToken(), filepath.Join(t.TempDir(), "tls")
	text := cluster.addToken(token)
	members, err := joinWithTimeout(t, []string{one.Addr()}, text, dir, "two")
	if err != nil || !slices.Equal(members, []string{one.Addr()}) {
		t.Fatalf("it hears of %q, %v", members, err)
	}
	if on := cluster.spentOn(token); on != "two" {
		t.Errorf("the token was spent on %q", on)
	}
	for _, name := range []string{"ca.pem", "node.pem", "node-key.pem"} {
		if st, err := os.Stat(filepath.Join(dir, name)); err != nil || st.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", name, st, err)
		}
	}
	two := startLink(t, loadIdentity(t, link.NodeFiles(dir)))
	to, err := two.DialNode(t.Context(), one.Addr(), "one")
	_ = closeWithTest(t, to, err)
	back, err := one.DialNode(t.Context(), two.Addr(), "two")
	from := acceptNext(t, two.Nodes())
	expectDelivered(t, closeWithTest(t, back, err), from)
	if who := link.WhoIs(from); who != (link.Who{Kind: link.Node, Name: "one"}) {
		t.Errorf("the other end is %v", who)
	}
}

func TestNodeWithACertificateAsksNoMember(t *testing.T) {
	t.Parallel()
	cluster, one, _ := startCluster(t)
	dir := t.TempDir()
	text := cluster.addToken(one.NewToken())
	if _, err := joinWithTimeout(t, []string{one.Addr()}, text, dir, "two"); err != nil {
		t.Fatal(err)
	}
	before, err := os.ReadFile(filepath.Join(dir, "node.pem"))
	if err != nil {
		t.Fatal(err)
	}
	nowhere := []string{"127.0.0.1:1"}
	members, err := joinWithTimeout(t, nowhere, text, dir, "two")
	if err != nil || !slices.Equal(members, nowhere) {
		t.Errorf("it hears of %q, %v", members, err)
	}
	after, err := os.ReadFile(filepath.Join(dir, "node.pem"))
	if err != nil || string(after) != string(before) {
		t.Errorf("the certificate is another: %v", err)
	}
	if _, err := joinWithTimeout(t, []string{one.Addr()}, cluster.addToken(one.NewToken()), dir, "three"); err != nil {
		t.Errorf("as another node, whose machine had this one before: %v", err)
	}
	if who := loadIdentity(t, link.NodeFiles(dir)).Who(); who.Name != "three" {
		t.Errorf("its certificate is of %v", who)
	}
	others, _ := newAuthority(t)
	if _, err := joinWithTimeout(t, nowhere, link.NewToken(others.Hash()).String(), dir, "two"); errdefs.ReasonOf(err) != errdefs.WrongCluster {
		t.Errorf("with another cluster's token: %v", err)
	}
}

func TestInterruptedJoinIsResumed(t *testing.T) {
	t.Parallel()
	cluster, one, _ := startCluster(t)
	dir := t.TempDir()
	text := cluster.addToken(one.NewToken())
	if _, err := joinWithTimeout(t, []string{one.Addr()}, text, dir, "two"); err != nil {
		t.Fatal(err)
	}
	key, err := os.ReadFile(filepath.Join(dir, "node-key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "node.pem")); err != nil { // Join writes it last
		t.Fatal(err)
	}
	if _, err := joinWithTimeout(t, []string{one.Addr()}, text, dir, "two"); err != nil {
		t.Fatal(err)
	}
	again, err := os.ReadFile(filepath.Join(dir, "node-key.pem"))
	if err != nil || string(again) != string(key) {
		t.Errorf("the key is another: %v", err)
	}
	_ = loadIdentity(t, link.NodeFiles(dir))
}

func TestTokenIsGoodOnce(t *testing.T) {
	t.Parallel()
	cluster, one, _ := startCluster(t)
	text := cluster.addToken(one.NewToken())
	if _, err := joinWithTimeout(t, []string{one.Addr()}, text, t.TempDir(), "two"); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if _, err := joinWithTimeout(t, []string{one.Addr()}, text, dir, "three"); errdefs.ReasonOf(err) != errdefs.Unauthenticated {
		t.Errorf("a second time: %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "node.pem")); err == nil {
		t.Error("it has a certificate")
	}
}

func TestNewcomerCannotTakeAMembersID(t *testing.T) {
	t.Parallel()
	cluster, one, _ := startCluster(t)
	token := one.NewToken()
	text := cluster.addToken(token)
	if _, err := joinWithTimeout(t, []string{one.Addr()}, text, t.TempDir(), "one"); errdefs.ReasonOf(err) != errdefs.Exists {
		t.Errorf("it says %v", err)
	}
	if on := cluster.spentOn(token); on != "" {
		t.Errorf("the token was spent on %q", on)
	}
}

func TestNewcomerOfAnotherClusterIsRefusedByBothSides(t *testing.T) {
	t.Parallel()
	cluster, one, _ := startCluster(t)
	plainCluster := newTestCluster()
	plain := plainCluster.startMember(t, "p", "")
	others, _ := newAuthority(t)
	theirs := t.TempDir()
	if _, err := others.IssueNode(theirs, "two", nil); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(theirs, "node.pem")); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		at    *link.Link
		token string
		dir   string
		want  errdefs.Reason
	}{
		"a token of another authority":          {one, link.NewToken(others.Hash()).String(), t.TempDir(), errdefs.Unauthenticated},
		"a token that isn't known":              {one, one.NewToken().String(), t.TempDir(), errdefs.Unauthenticated},
		"no token":                              {one, "", t.TempDir(), errdefs.InvalidArguments},
		"a folder of another authority":         {one, cluster.addToken(one.NewToken()), theirs, errdefs.WrongCluster},
		"a token for TLS, without":              {one, cluster.addToken(one.NewToken()), "", errdefs.WrongCluster},
		"a token for plain text, with TLS":      {plain, plainCluster.addToken(plain.NewToken()), t.TempDir(), errdefs.WrongCluster},
		"a token for TLS, where there's none":   {plain, link.NewToken(others.Hash()).String(), t.TempDir(), errdefs.WrongCluster},
		"a token of another plain text cluster": {plain, plain.NewToken().String(), "", errdefs.Unauthenticated},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if _, err := joinWithTimeout(t, []string{c.at.Addr()}, c.token, c.dir, "two"); errdefs.ReasonOf(err) != c.want {
				t.Errorf("it says %v, want %s", err, c.want)
			}
		})
	}
}

func TestPlainTextNeedsTheSecretAlone(t *testing.T) {
	t.Parallel()
	cluster := newTestCluster()
	one := cluster.startMember(t, "one", "")
	token := one.NewToken()
	text := cluster.addToken(token)
	for range 2 { // a node may be restarted before it's a member
		members, err := joinWithTimeout(t, []string{"127.0.0.1:1", one.Addr()}, text, "", "two")
		if err != nil || !slices.Equal(members, []string{one.Addr()}) {
			t.Fatalf("it hears of %q, %v", members, err)
		}
	}
	if on := cluster.spentOn(token); on != "two" {
		t.Errorf("the token was spent on %q", on)
	}
}

// joinAndStart joins a node to the cluster and starts it.
func (c *testCluster) joinAndStart(t *testing.T, at *link.Link, id string) *link.Link {
	t.Helper()
	dir := t.TempDir()
	if _, err := joinWithTimeout(t, []string{at.Addr()}, c.addToken(at.NewToken()), dir, id); err != nil {
		t.Fatal(err)
	}
	return c.startMember(t, id, dir)
}

func TestMemberWithoutTheAuthoritysKeyForwardsTheNewcomer(t *testing.T) {
	t.Parallel()
	cluster, one, _ := startCluster(t)
	two := cluster.joinAndStart(t, one, "two")
	three := cluster.joinAndStart(t, two, "three") // two made its token, too
	to, err := three.Raft(anyNode).Dial(raft.ServerAddress(one.Addr()), 5*time.Second)
	expectDelivered(t, closeWithTest(t, to, err), acceptNext(t, one.Raft(anyNode)))
	if _, err := joinWithTimeout(t, []string{two.Addr()}, two.NewToken().String(), t.TempDir(), "four"); errdefs.ReasonOf(err) != errdefs.Unauthenticated {
		t.Errorf("a token that isn't known: %v", err)
	}
}

func TestJoinWithoutTheAuthoritysKeySaysWhatIsMissing(t *testing.T) {
	t.Parallel()
	cluster, one, dir := startCluster(t)
	two := cluster.joinAndStart(t, one, "two")
	if err := os.Remove(filepath.Join(dir, "ca-key.pem")); err != nil {
		t.Fatal(err)
	}
	token := two.NewToken()
	text := cluster.addToken(token)
	for name, at := range map[string]*link.Link{"where it was": one, "elsewhere": two} {
		_, err := joinWithTimeout(t, []string{at.Addr()}, text, t.TempDir(), "three")
		if errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(err.Error(), "ca-key.pem") || !strings.Contains(err.Error(), "tls_dir") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if on := cluster.spentOn(token); on != "" {
		t.Errorf("the token was spent on %q", on)
	}
}

func TestWrongTokensAreSlowedDown(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	_, one, _ := startCluster(t)
	began := time.Now()
	var err error
	for n := range 20 {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		_, err = link.Join(ctx, []string{one.Addr()}, one.NewToken().String(), t.TempDir(), "two")
		cancel()
		if errdefs.ReasonOf(err) == errdefs.RateLimited {
			if took := time.Since(began); n < 5 || took < 5*time.Second {
				t.Errorf("the first %d took %s", n, took)
			}
			return
		}
	}
	t.Errorf("the last one says %v", err)
}

func TestMemberRenewsItsCertificateAndNobodyElses(t *testing.T) {
	t.Parallel()
	cluster, one, _ := startCluster(t)
	two := cluster.joinAndStart(t, one, "two")
	request, err := link.Request(newKey(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := memberView{cluster, t, two}.Dial(t.Context(), "one")
	if err != nil {
		t.Fatal(err)
	}
	for node, want := range map[string]errdefs.Reason{"two": "", "one": errdefs.PermissionDenied, "three": errdefs.PermissionDenied} {
		response, err := snakepitv1.NewEnrolClient(conn).Enrol(t.Context(), &snakepitv1.EnrolRequest{Node: node, CertificateRequest: request})
		if got := errdefs.ReasonOf(errdefs.FromStatus(err)); got != want {
			t.Errorf("for %s it says %v", node, err)
		}
		if err == nil && len(response.GetCertificate()) == 0 {
			t.Error("there's no certificate")
		}
	}
}

func TestEnrolmentNeedsAToken(t *testing.T) {
	t.Parallel()
	_, one, _ := startCluster(t)
	request, err := link.Request(newKey(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, r := range map[string]*snakepitv1.EnrolRequest{
		"as a member":      {Node: "one", CertificateRequest: request},
		"as a newcomer":    {Node: "two", CertificateRequest: request},
		"a short secret":   {Node: "two", Token: "secret", CertificateRequest: request},
		"a message of MiB": {Node: "two", Token: strings.Repeat("x", 1<<20)},
	} {
		raw, err := link.DialJoin(t.Context(), one.Addr(), one.NewToken())
		raw = closeWithTest(t, raw, err)
		conn, err := grpc.NewClient("passthrough:///one", grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return raw, nil }))
		if err != nil {
			t.Fatal(err)
		}
		_, err = snakepitv1.NewEnrolClient(conn).Enrol(t.Context(), r)
		if got := errdefs.ReasonOf(errdefs.FromStatus(err)); got != errdefs.Unauthenticated && got != errdefs.PayloadTooLarge {
			t.Errorf("%s: %v", name, err)
		}
		_ = conn.Close()
	}
}

func TestJoinRetriesUntilItsContextEnds(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := link.Join(ctx, []string{"127.0.0.1:1"}, link.NewToken([sha256.Size]byte{}).String(), "", "two")
	if errdefs.ReasonOf(err) != errdefs.HostUnreachable || !strings.Contains(err.Error(), "127.0.0.1:1") {
		t.Errorf("it says %v", err)
	}
	if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		t.Error("it gave up at once")
	}
}
