package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// Kind is the kind of peer that a certificate proves.
type Kind uint8

// The kinds. A Stranger has shown no certificate, or a certificate with names that can't be used.
// Without TLS every peer is a Stranger.
const (
	Stranger Kind = iota
	Node
	Client
)

// String is the kind's name in messages.
func (k Kind) String() string {
	switch k {
	case Node:
		return "node"
	case Client:
		return "client"
	case Stranger:
	}
	return "stranger"
}

// Who is the identity of the peer at the other end of a connection.
type Who struct {
	Kind Kind
	Name string // the node's id or the client's name; empty if the certificate has none
	Role Role   // of a client
}

const nodeScheme, nodePrefix, clientPrefix = "snakepit", "node/", "client/"

// NodeURI is the URI that names a node in its certificate's alternative names:
// snakepit:node/ID.
func NodeURI(node string) *url.URL { return &url.URL{Scheme: nodeScheme, Opaque: nodePrefix + node} }

// ClientURI is the URI that names a client in its certificate: snakepit:client/NAME.
func ClientURI(name string) *url.URL {
	return &url.URL{Scheme: nodeScheme, Opaque: clientPrefix + name}
}

// whoFromCertificate reads the identity that a certificate proves. Certificates of an
// outside authority may have no snakepit URI: with the server usage they're a node's,
// otherwise a client's. A certificate with several snakepit URIs is a Stranger's.
func whoFromCertificate(c *x509.Certificate) Who {
	who := nameFromCertificate(c)
	if who.Kind == Client {
		who.Role = roleFromCertificate(c)
	}
	return who
}

func nameFromCertificate(c *x509.Certificate) Who {
	var named []string
	for _, u := range c.URIs {
		if u.Scheme == nodeScheme {
			named = append(named, u.Opaque)
		}
	}
	switch len(named) {
	case 0:
		if slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth) {
			return Who{Kind: Node}
		}
		return Who{Kind: Client, Name: c.Subject.CommonName}
	case 1:
		return parseURIName(named[0])
	}
	return Who{}
}

func parseURIName(text string) Who {
	if id, ok := strings.CutPrefix(text, nodePrefix); ok && id != "" {
		return Who{Kind: Node, Name: id}
	}
	if name, ok := strings.CutPrefix(text, clientPrefix); ok && name != "" {
		return Who{Kind: Client, Name: name}
	}
	return Who{}
}

// WhoIs is the identity in the certificate of a link's connection. Without TLS it's a
// [Stranger].
func WhoIs(c net.Conn) Who {
	t := tlsOf(c)
	if t == nil {
		return Who{}
	}
	certs := t.ConnectionState().PeerCertificates
	if len(certs) == 0 {
		return Who{}
	}
	return whoFromCertificate(certs[0])
}

// tlsOf finds the TLS connection in a link's connection, which a server may have wrapped
// in other connections that have a method NetConn. It's nil without TLS.
func tlsOf(c net.Conn) *tls.Conn {
	for {
		switch outer := c.(type) {
		case *tls.Conn:
			return outer
		case *trackedConn:
			c = outer.Conn
		case interface{ NetConn() net.Conn }:
			c = outer.NetConn()
		default:
			return nil
		}
	}
}

// Peer is the id of the node at the other end of a connection. It's empty without TLS,
// for a certificate without an id, and for a client.
func Peer(c net.Conn) string {
	if who := WhoIs(c); who.Kind == Node {
		return who.Name
	}
	return ""
}

// Credentials are for a gRPC server on one of a link's listeners. They leave the
// connection as it is, and make [Caller] work.
func Credentials() credentials.TransportCredentials { return connCredentials{} }

// Caller is the identity of the peer that made a call. It's a [Stranger] if the server
// doesn't use [Credentials].
func Caller(ctx context.Context) Who { return identityOf(ctx).who }

func identityOf(ctx context.Context) (info connIdentity) {
	if p, ok := peer.FromContext(ctx); ok {
		info, _ = p.AuthInfo.(connIdentity)
	}
	return info
}

// connIdentity carries the identity of a connection through gRPC.
type connIdentity struct {
	credentials.CommonAuthInfo

	who  Who
	conn *tls.Conn // nil without TLS
}

// ConnectionState describes the TLS connection. It's the zero value without TLS.
func (c connIdentity) ConnectionState() tls.ConnectionState {
	if c.conn == nil {
		return tls.ConnectionState{}
	}
	return c.conn.ConnectionState()
}

// AuthType implements credentials.AuthInfo.
func (connIdentity) AuthType() string { return "snakepit" }

// connCredentials implements credentials.TransportCredentials without a handshake. Either the link
// has done the TLS handshake, or the connection is on loopback.
type connCredentials struct{}

// ServerHandshake implements credentials.TransportCredentials.
func (connCredentials) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	level := credentials.NoSecurity
	if tlsOf(c) != nil {
		level = credentials.PrivacyAndIntegrity
	}
	return c, connIdentity{credentials.CommonAuthInfo{SecurityLevel: level}, WhoIs(c), tlsOf(c)}, nil
}

// ClientHandshake implements credentials.TransportCredentials.
func (p connCredentials) ClientHandshake(_ context.Context, _ string, c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return p.ServerHandshake(c)
}

// Info implements credentials.TransportCredentials.
func (connCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "snakepit"}
}

// Clone implements credentials.TransportCredentials.
func (p connCredentials) Clone() credentials.TransportCredentials { return p }

// OverrideServerName implements credentials.TransportCredentials.
func (connCredentials) OverrideServerName(string) error { return nil }
