package link

import (
	"context"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"path/filepath"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	attemptTimeout = 15 * time.Second       // for one member's answer
	retryDelay     = 500 * time.Millisecond // before all members are asked again
)

// Join gets a new node its certificate for a token. It runs before the node's link
// listens. A member at one of addrs spends the token on the node and signs the
// certificate. Join writes the certificate into dir, with its key and the authority's
// certificate. It returns the addresses of the members. hosts are the names and
// addresses by which clients reach the node.
//
// An empty dir is for a cluster without certificates, which stays on loopback: Join
// only spends the token then.
//
// If dir has the node's certificate already, Join asks no member and returns addrs. A
// certificate that has expired or is another node's is replaced, because a machine that lost its
// data comes back as a new node. No running node may use dir then.
//
// Otherwise it blocks until a member has accepted or refused the token. While no member can decide,
// it asks all of them again, until ctx ends.
//
// Errors: unauthenticated for a token that is wrong, old or spent, and for a member
// that isn't of the token's cluster; wrong_cluster for a folder of another cluster, and
// for a token that doesn't fit; exists for a node that is a member; invalid_arguments,
// invalid_config; the last member's error when ctx has ended.
func Join(ctx context.Context, addrs []string, token, dir, node string, hosts ...string) ([]string, error) {
	t, err := ParseToken(token)
	if err != nil {
		return nil, err
	}
	if err := names.CheckID("node", node); err != nil {
		return nil, err
	}
	n := newcomer{token: t, node: node, files: NodeFiles(dir)}
	if dir == "" {
		return n.joinPlain(ctx, addrs)
	}
	return n.joinTLS(ctx, addrs, hosts)
}

// newcomer is a node that isn't a member yet.
type newcomer struct {
	token Token
	node  string
	files Files
}

func (n newcomer) joinPlain(ctx context.Context, addrs []string) ([]string, error) {
	if n.token.hasAuthority() {
		e := errdefs.New(errdefs.WrongCluster, "this token's cluster has certificates, and this node has no folder for them")
		e.Hint = "set tls_dir"
		return nil, e
	}
	response, err := n.askUntilDecided(ctx, addrs, nil)
	return addresses(response), err
}

func (n newcomer) joinTLS(ctx context.Context, addrs, hosts []string) ([]string, error) {
	if !n.token.hasAuthority() {
		return nil, errPlainToken()
	}
	if exists(n.files.Certificate) && !n.files.isOutdated(n.node) {
		return addrs, n.checkExistingFiles()
	}
	if err := n.checkExistingAuthority(); err != nil {
		return nil, err
	}
	key, err := n.files.key()
	if err != nil {
		return nil, err
	}
	request, err := Request(key, hosts)
	if err != nil {
		return nil, err
	}
	response, err := n.askUntilDecided(ctx, addrs, request)
	if err != nil {
		return nil, err
	}
	return addresses(response), n.writeFiles(response, key)
}

// plainClusterHint is for a node with TLS that meets a cluster without.
const plainClusterHint = "to join that cluster, whose port is open to all users of its machine, start this node with cluster_insecure=true and without tls_dir"

// errPlainToken refuses the token of a cluster without TLS, for a node with certificates.
func errPlainToken() error {
	e := errdefs.New(errdefs.WrongCluster, "this token's cluster has no certificates and stays on its machine's loopback, and this node has certificates")
	e.Hint = plainClusterHint
	return e
}

// hasAuthority reports whether the token's cluster has an authority, and so uses TLS.
func (t Token) hasAuthority() bool { return t.Authority != [sha256.Size]byte{} }

// Secure reports whether the token's cluster uses TLS.
func (t Token) Secure() bool { return t.hasAuthority() }

// checkExistingFiles refuses a folder that is another node's or another cluster's.
func (n newcomer) checkExistingFiles() error {
	if err := n.files.checkNode(n.node); err != nil {
		return err
	}
	return n.checkExistingAuthority()
}

// checkExistingAuthority refuses a folder with the authority of another cluster than the
// token's.
func (n newcomer) checkExistingAuthority() error {
	if !exists(n.files.Authority) {
		return nil
	}
	return CheckToken(filepath.Dir(n.files.Authority), n.token)
}

// CheckToken refuses a token unless it belongs to the cluster whose authority is in the folder dir.
// Errors: wrong_cluster; invalid_config for a file that can't be read.
func CheckToken(dir string, t Token) error {
	if !t.hasAuthority() {
		return errPlainToken()
	}
	authority, err := readFile(NodeFiles(dir).Authority)
	if err != nil {
		return err
	}
	err = newcomer{token: t}.checkAuthority(authority, NodeFiles(dir).Authority+" is of another cluster than the token")
	if errdefs.ReasonOf(err) == errdefs.WrongCluster {
		return withHint(err, "if this machine is to leave its former cluster for good, move "+dir+" away: the node gets new certificates for the token")
	}
	return err
}

// withHint is an error with another hint.
func withHint(err error, hint string) error {
	e := *errdefs.Of(err)
	e.Hint = hint
	return &e
}

// checkAuthority refuses an authority that isn't the token's.
func (n newcomer) checkAuthority(authority []byte, otherwise string) error {
	for block, rest := pem.Decode(authority); block != nil; block, rest = pem.Decode(rest) {
		if sha256.Sum256(block.Bytes) == n.token.Authority {
			return nil
		}
	}
	e := errdefs.New(errdefs.WrongCluster, "%s", otherwise)
	e.Hint = "each cluster has an authority of its own, and a node a folder for one of them"
	return e
}

// writeFiles writes what a member has sent. The certificate comes last, so that if it's there,
// the other files are too.
func (n newcomer) writeFiles(r *snakepitv1.EnrolResponse, key *ecdsa.PrivateKey) error {
	if err := checkResponse(r, key, n.node); err != nil {
		return err
	}
	if err := n.checkAuthority(r.GetAuthority(), "the member's authority isn't the token's"); err != nil {
		return err
	}
	if err := n.files.writeAuthority(r.GetAuthority()); err != nil {
		return err
	}
	return replace(n.files.Certificate, r.GetCertificate())
}

// checkResponse checks that a certificate is for this key and this node, and of the
// authority that came with it.
func checkResponse(r *snakepitv1.EnrolResponse, key *ecdsa.PrivateKey, node string) error {
	block, _ := pem.Decode(r.GetCertificate())
	roots := x509.NewCertPool()
	if block == nil || !roots.AppendCertsFromPEM(r.GetAuthority()) {
		return errdefs.New(errdefs.Protocol, "the member sent no certificate")
	}
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return errdefs.Wrap(errdefs.Protocol, err, "the certificate that the member sent")
	}
	if !key.PublicKey.Equal(c.PublicKey) || whoFromCertificate(c) != (Who{Kind: Node, Name: node}) {
		return errdefs.New(errdefs.Protocol, "the member sent a certificate that isn't for this node")
	}
	if _, err := c.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}); err != nil {
		return errdefs.Wrap(errdefs.Protocol, err, "the certificate that the member sent")
	}
	return nil
}

func addresses(r *snakepitv1.EnrolResponse) []string {
	var all []string
	for _, m := range r.GetMembers()[:min(len(r.GetMembers()), maxMembersSent)] {
		all = append(all, m.GetAddress())
	}
	return all
}

// askUntilDecided asks the members in turn until one has accepted or refused the token.
func (n newcomer) askUntilDecided(ctx context.Context, addrs []string, request []byte) (*snakepitv1.EnrolResponse, error) {
	err := error(errdefs.New(errdefs.InvalidConfig, "no address of a member is given"))
	for len(addrs) > 0 {
		for _, addr := range addrs {
			var response *snakepitv1.EnrolResponse
			if response, err = n.askOnce(ctx, addr, request); err == nil || !isTransient(err) {
				return response, err
			}
		}
		if !sleep.For(ctx, max(retryDelay, errdefs.Of(err).RetryAfter)) {
			break
		}
	}
	return nil, err
}

func (n newcomer) askOnce(ctx context.Context, addr string, request []byte) (*snakepitv1.EnrolResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	conn, err := DialJoin(ctx, addr, n.token)
	if err != nil {
		return nil, n.explainFailure(addr, err)
	}
	defer func() { _ = conn.Close() }() // the answer is there, or an error to report
	over, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithTransportCredentials(insecure.NewCredentials()), // DialJoin has done the TLS handshake
		grpc.WithContextDialer(singleUseDialer(conn)),
		grpc.WithMaxHeaderListSize(errdefs.MaxHeaderList),
		grpc.WithDisableServiceConfig(),
	)
	if err != nil {
		return nil, err
	}
	defer func() { _ = over.Close() }()
	response, err := snakepitv1.NewEnrolClient(over).Enrol(ctx, &snakepitv1.EnrolRequest{
		Node: n.node, Token: n.token.String(), CertificateRequest: request,
	})
	if err = errdefs.FromStatus(err); errdefs.ReasonOf(err) == errdefs.HostUnreachable {
		err = n.explainFailure(addr, err)
	}
	return response, err
}

// singleUseDialer returns a dialer that gives out conn once.
func singleUseDialer(conn net.Conn) func(context.Context, string) (net.Conn, error) {
	var mu sync.Mutex
	return func(context.Context, string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		if conn == nil {
			return nil, net.ErrClosed
		}
		c := conn
		conn = nil
		return c, nil
	}
}

// explainFailure adds the likely reason to the error of a member that couldn't be
// asked.
func (n newcomer) explainFailure(addr string, err error) error {
	var op *net.OpError
	var record tls.RecordHeaderError
	switch r := errdefs.ReasonOf(err); {
	case errors.As(err, &record):
		const secure = true // a node that joins with a token has a folder for certificates
		return explainPlain(addr, err, secure)
	case r == errdefs.Unauthenticated || r == errdefs.InvalidConfig:
		return err
	case errors.As(err, &op) && op.Op == remoteError:
		e := errdefs.Wrap(errdefs.WrongCluster, err, "the member at %s has no certificates, and this token's cluster has", addr)
		e.Hint = tokenHint
		return e
	}
	e := errdefs.Wrap(errdefs.HostUnreachable, err, "no member answers at %s", addr)
	if !n.token.hasAuthority() {
		e.Hint = "if its cluster has certificates, this isn't its token; " + tokenHint
	}
	return e
}

const tokenHint = "`snakepit cluster token`, on a member, prints one" //nolint:gosec // the text holds no secret
