package link_test

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// callerReporter answers every call with an error whose text names the caller.
type callerReporter struct {
	grpc_health_v1.UnimplementedHealthServer
}

func (callerReporter) Check(ctx context.Context, _ *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	who := link.Caller(ctx)
	return nil, errdefs.ToStatus(errdefs.New(errdefs.PermissionDenied, "a %s called %q", who.Kind, who.Name))
}

// serveCallerReporter serves a callerReporter on the link's API until the test ends.
func serveCallerReporter(t *testing.T, l *link.Link) {
	t.Helper()
	s := grpc.NewServer(grpc.Creds(link.Credentials()))
	grpc_health_v1.RegisterHealthServer(s, callerReporter{})
	var serving sync.WaitGroup
	serving.Go(func() { _ = s.Serve(l.API()) })
	t.Cleanup(func() { s.Stop(); serving.Wait() })
}

// reportedCaller calls a callerReporter, and returns the text of its answer.
func reportedCaller(t *testing.T, addr string, creds credentials.TransportCredentials) string {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(creds))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	_, err = grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	return status.Convert(err).Message()
}

// clientTLS shows a certificate and trusts every server, so that only the server's
// checks are tested.
func clientTLS(t *testing.T, files link.Files, protocol string) *tls.Config {
	t.Helper()
	certificate, err := tls.LoadX509KeyPair(files.Certificate, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{protocol}, InsecureSkipVerify: true}
}

// signedClient writes the files of a client.
func signedClient(t *testing.T, a *link.Authority, name string) link.Files {
	t.Helper()
	files, err := a.IssueClientAs(t.TempDir(), name, link.RoleOperator)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestClientsAreServedOnTheSamePort(t *testing.T) {
	t.Parallel()
	a, _ := newAuthority(t)
	o := newOutsideAuthority(t)
	plain, ours, theirs := startLink(t, nil), startLink(t, loadIdentity(t, signedNode(t, a, "one"))), startLink(t, loadIdentity(t, o.issueURIs(t, link.NodeURI("one"))))
	for _, l := range []*link.Link{plain, ours, theirs} {
		serveCallerReporter(t, l)
	}
	onlyClient := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	for name, c := range map[string]struct {
		at    *link.Link
		creds credentials.TransportCredentials
		want  string
	}{
		"in plain text":                {plain, insecure.NewCredentials(), `a stranger called ""`},
		"a client":                     {ours, credentials.NewTLS(clientTLS(t, signedClient(t, a, "cli"), "h2")), `a client called "cli"`},
		"a node":                       {ours, credentials.NewTLS(clientTLS(t, signedNode(t, a, "two"), "h2")), `a node called "two"`},
		"an outside client":            {theirs, credentials.NewTLS(clientTLS(t, o.issueHosts(t, onlyClient), "h2")), `a client called "somebody"`},
		"an outside client that names": {theirs, credentials.NewTLS(clientTLS(t, o.issueURIs(t, link.ClientURI("cli")), "h2")), `a client called "cli"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := reportedCaller(t, c.at.Addr(), c.creds); !strings.HasSuffix(got, c.want) {
				t.Errorf("it says %s, want %s", got, c.want)
			}
		})
	}
}

func TestNodeProtocolsRefuseClients(t *testing.T) {
	t.Parallel()
	a, _ := newAuthority(t)
	o := newOutsideAuthority(t)
	ours, theirs := startLink(t, loadIdentity(t, signedNode(t, a, "one"))), startLink(t, loadIdentity(t, o.issueURIs(t, link.NodeURI("one"))))
	for name, c := range map[string]struct {
		at    *link.Link
		files link.Files
	}{
		"a client":                {ours, signedClient(t, a, "cli")},
		"an outside client":       {theirs, o.issueHosts(t, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth})},
		"a client good for all":   {theirs, o.issueURIs(t, link.ClientURI("cli"))},
		"a client that is a node": {theirs, o.issueURIs(t, link.NodeURI("two"), link.ClientURI("cli"))},
		"two nodes":               {theirs, o.issueURIs(t, link.NodeURI("two"), link.NodeURI("three"))},
		"a name of neither kind":  {theirs, o.issueURIs(t, &url.URL{Scheme: "snakepit", Opaque: "king/arthur"})},
		"a node without a name":   {theirs, o.issueURIs(t, link.NodeURI(""))},
		"another authority's":     {ours, o.issueURIs(t, link.NodeURI("two"))},
	} {
		for _, protocol := range []string{"snakepit-raft/1", "snakepit-node/1"} {
			t.Run(name+" at "+protocol, func(t *testing.T) {
				t.Parallel()
				expectRefused(t, c.at, clientTLS(t, c.files, protocol))
			})
		}
	}
}

func TestAPIRefusesPeersWithoutAClusterCertificate(t *testing.T) {
	t.Parallel()
	a, _ := newAuthority(t)
	o := newOutsideAuthority(t)
	server := startLink(t, loadIdentity(t, signedNode(t, a, "one")))
	nobody := clientTLS(t, signedNode(t, a, "two"), "h2")
	nobody.Certificates = nil
	both := clientTLS(t, signedNode(t, a, "two"), "snakepit-join/1")
	both.Certificates, both.NextProtos = nil, append(both.NextProtos, "h2")
	expired := &x509.Certificate{URIs: []*url.URL{link.ClientURI("cli")}, NotAfter: time.Now().Add(-time.Minute)}
	for name, cfg := range map[string]*tls.Config{
		"no certificate":             nobody,
		"no certificate, and a join": both,
		"another authority's":        clientTLS(t, o.issueURIs(t, link.ClientURI("cli")), "h2"),
		"an old one":                 clientTLS(t, o.issueTemplate(t, expired), "h2"),
		"HTTP/1.1":                   clientTLS(t, signedClient(t, a, "cli"), "http/1.1"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expectRefused(t, server, cfg)
		})
	}
}

// expectRefused fails the test unless the handshake or the read after it fails.
func expectRefused(t *testing.T, l *link.Link, cfg *tls.Config) {
	t.Helper()
	raw, err := net.Dial("tcp", l.Addr())
	raw = closeWithTest(t, raw, err)
	_ = raw.SetDeadline(time.Now().Add(20 * time.Second))
	conn := tls.Client(raw, cfg)
	if conn.HandshakeContext(t.Context()) != nil {
		return
	}
	if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("it was let in: %v", err)
	}
}

func TestRefusedNodeIsToldWhy(t *testing.T) {
	t.Parallel()
	o := newOutsideAuthority(t)
	server := startLink(t, loadIdentity(t, o.issueURIs(t, link.NodeURI("one"))))
	stranger := newOutsideAuthority(t).issueURIs(t, link.NodeURI("two"))
	stranger.Authority = bundle(t, stranger.Authority, o.issueURIs(t, link.NodeURI("one")).Authority)
	client := startLink(t, loadIdentity(t, stranger))
	c, err := client.DialNode(t.Context(), server.Addr(), "one")
	c = closeWithTest(t, c, err)
	if _, err := c.Read(make([]byte, 1)); errdefs.ReasonOf(err) != errdefs.Unauthenticated {
		t.Errorf("it says %v", err)
	}
}

// bundle joins several files into one.
func bundle(t *testing.T, files ...string) string {
	t.Helper()
	var all []byte
	for _, f := range files {
		content, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, content...)
	}
	path := filepath.Join(t.TempDir(), "bundle.pem")
	if err := os.WriteFile(path, all, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestServerWithAClientsCertificateIsRefused(t *testing.T) {
	t.Parallel()
	o := newOutsideAuthority(t)
	files := o.issueURIs(t, link.ClientURI("cli"))
	listener := tlsServer(t, clientTLS(t, files, "snakepit-node/1"))
	client := startLink(t, loadIdentity(t, o.issueURIs(t, link.NodeURI("one"))))
	if _, err := client.DialNode(t.Context(), listener, ""); errdefs.ReasonOf(err) != errdefs.Unauthenticated {
		t.Errorf("it says %v", err)
	}
}

func TestNewcomerGivesItsTokenToNodesOnly(t *testing.T) {
	t.Parallel()
	o := newOutsideAuthority(t)
	for name, want := range map[string]struct {
		uri    *url.URL
		reason errdefs.Reason
	}{"node": {link.NodeURI("one"), ""}, "client": {link.ClientURI("one"), errdefs.Unauthenticated}} {
		cfg := clientTLS(t, o.issueURIs(t, want.uri), "snakepit-join/1")
		cfg.Certificates[0].Certificate = append(cfg.Certificates[0].Certificate, o.certificate.Raw)
		conn, err := link.DialJoin(t.Context(), tlsServer(t, cfg), link.NewToken(sha256.Sum256(o.certificate.Raw)))
		if errdefs.ReasonOf(err) != want.reason {
			t.Errorf("a %s: %v", name, err)
		}
		if err == nil {
			_ = conn.Close()
		}
	}
}

// tlsServer does a TLS handshake with one client. It returns the server's address.
func tlsServer(t *testing.T, cfg *tls.Config) string {
	t.Helper()
	listener, err := tls.Listen("tcp", "127.0.0.1:0", cfg)
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		if c, err := listener.Accept(); err == nil {
			_, _ = c.Read(make([]byte, 1)) // does the handshake, and waits for the client to close
			_ = c.Close()
		}
	})
	t.Cleanup(func() { _ = listener.Close(); serving.Wait() })
	return listener.Addr().String()
}

// handshake returns the client's error after a handshake with a server.
func handshake(t *testing.T, server, client *tls.Config) error {
	t.Helper()
	raw, err := net.Dial("tcp", tlsServer(t, server))
	raw = closeWithTest(t, raw, err)
	return tls.Client(raw, client).HandshakeContext(t.Context())
}

func TestListenRefusesTheIdentityOfAnotherNodeOrClient(t *testing.T) {
	t.Parallel()
	a, _ := newAuthority(t)
	for name, files := range map[string]link.Files{"another node's": signedNode(t, a, "two"), "a client's": signedClient(t, a, "one")} {
		_, err := link.Listen(t.Context(), link.Config{Addr: "127.0.0.1:0", Node: "one", Identity: loadIdentity(t, files)})
		if errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(err.Error(), files.Certificate) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRemovedNodeMayOnlyCallNodes(t *testing.T) {
	t.Parallel()
	a, _ := newAuthority(t)
	l, err := link.Listen(t.Context(), link.Config{
		Addr: "127.0.0.1:0", Identity: loadIdentity(t, signedNode(t, a, "one")), Removed: func(node string) bool { return node == "two" },
	})
	if err != nil {
		t.Fatal(err)
	}
	runLink(t, l)
	gones := signedNode(t, a, "two")
	removed, member := startLink(t, loadIdentity(t, gones)), startLink(t, loadIdentity(t, signedNode(t, a, "three")))
	gone, err := removed.Raft(anyNode).Dial(raft.ServerAddress(l.Addr()), 5*time.Second)
	gone = closeWithTest(t, gone, err)
	if _, err := gone.Read(make([]byte, 1)); err == nil {
		t.Error("raft hears it")
	}
	expectRefused(t, l, clientTLS(t, gones, "h2"))
	asks, err := removed.DialNode(t.Context(), l.Addr(), "one")
	expectDelivered(t, closeWithTest(t, asks, err), acceptNext(t, l.Nodes())) // a removed node may call, to be told that it was removed
	other, err := member.Raft(anyNode).Dial(raft.ServerAddress(l.Addr()), 5*time.Second)
	expectDelivered(t, closeWithTest(t, other, err), acceptNext(t, l.Raft(anyNode)))
}

func TestPrefaceReachesTheServer(t *testing.T) {
	t.Parallel()
	const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	l := startLink(t, nil)
	c, err := net.Dial("tcp", l.Addr())
	c = closeWithTest(t, c, err)
	for _, part := range []string{preface[:1], preface[1:10], preface[10:] + "more"} {
		if _, err := c.Write([]byte(part)); err != nil {
			t.Fatal(err)
		}
	}
	got := make([]byte, len(preface)+4)
	if _, err := io.ReadFull(byteByByte{acceptNext(t, l.API())}, got); err != nil || string(got) != preface+"more" {
		t.Errorf("%q arrived, %v", got, err)
	}
}

// byteByByte reads a byte at a time.
type byteByByte struct{ io.Reader }

func (r byteByByte) Read(p []byte) (int, error) { return r.Reader.Read(p[:1]) }
