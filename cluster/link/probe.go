package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// probeTimeout is how long [Probe] waits for an answer.
const probeTimeout = 3 * time.Second

// Probe finds out whether a new node could join at an address. secure says that the new
// node has a folder for certificates. Probe shows neither a token nor a certificate, and
// trusts no answer: it only finds mistakes in addresses, ports, clocks and configuration.
//
// Errors: host_unreachable when nothing answers, which may change; invalid_config and
// wrong_cluster for what an operator must mend.
func Probe(ctx context.Context, addr string, secure bool) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		e := errdefs.Wrap(errdefs.HostUnreachable, err, "no member answers at %s", addr)
		e.Hint = "is that the port of a member's --cluster-listen, does the member run, and does a firewall let this machine through?"
		return e
	}
	defer func() { _ = raw.Close() }() // nothing more is said
	conn := tls.Client(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocolJoin.alpn()}, ServerName: "node.snakepit",
		InsecureSkipVerify: true, //nolint:gosec // nothing is sent, and joining checks who answers
	})
	if err := conn.HandshakeContext(ctx); err != nil {
		return explainPlain(addr, err, secure)
	}
	s := conn.ConnectionState()
	switch {
	case s.NegotiatedProtocol != protocolJoin.alpn():
		return noMember(addr, "a TLS server that is no node of snakepit")
	case !secure:
		e := errdefs.New(errdefs.WrongCluster, "the member at %s uses TLS, and this node runs without", addr)
		e.Hint = "start it without cluster_insecure, and with a --join-token of `snakepit cluster token`: it gets its certificate for the token"
		return e
	}
	return checkMemberValidity(s.PeerCertificates[0])
}

// explainPlain says what answers at an address that doesn't speak TLS.
func explainPlain(addr string, err error, secure bool) error {
	var op *net.OpError
	var record tls.RecordHeaderError
	switch {
	case errors.As(err, &record):
		if start := string(record.RecordHeader[:]); strings.HasPrefix(start, "HTTP") || strings.HasPrefix(start, "<") {
			return noMember(addr, "an HTTP server")
		}
		return noMember(addr, "something else")
	case errors.As(err, &op) && op.Op == remoteError && strings.Contains(err.Error(), "no application protocol"):
		return noMember(addr, "a TLS server that is no node of snakepit")
	case errors.As(err, &op) && op.Op == remoteError && secure:
		e := errdefs.New(errdefs.WrongCluster, "the member at %s runs without TLS, and this node uses it", addr)
		e.Hint = plainClusterHint
		return e
	case errors.As(err, &op) && op.Op == remoteError:
		return nil // a node without certificates answers so
	}
	return errdefs.Wrap(errdefs.HostUnreachable, err, "no member answers at %s", addr)
}

// noMember is the error of an address where something else answers.
func noMember(addr, what string) error {
	e := errdefs.New(errdefs.InvalidConfig, "no member is at %s: %s answers there", addr, what)
	e.Hint = "--join wants the address of a member's --cluster-listen"
	return e
}

// checkMemberValidity refuses a member's certificate that isn't valid by this machine's
// clock.
func checkMemberValidity(c *x509.Certificate) error {
	const minute = "2006-01-02 15:04 MST"
	now := time.Now()
	var e *errdefs.Error
	switch {
	case now.After(c.NotAfter):
		e = errdefs.New(errdefs.Unauthenticated, "the member's certificate has expired, on %s, and it's %s here", c.NotAfter.UTC().Format(minute), now.UTC().Format(minute))
		e.Hint = "if this machine's clock is right, start the member again with ca-key.pem in its tls_dir: it makes itself a new one"
	case now.Before(c.NotBefore):
		e = errdefs.New(errdefs.Unauthenticated, "the member's certificate is valid from %s, and it's %s here", c.NotBefore.UTC().Format(minute), now.UTC().Format(minute))
		e.Hint = "set the clocks of both machines right"
	default:
		return nil
	}
	return e
}
