package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// recheckInterval is the time between two checks of the certificates of open connections.
const recheckInterval = time.Second

// certifiedConn is an open connection whose peer has shown a certificate. Only recheckAll changes it.
type certifiedConn struct {
	conn   *trackedConn
	chain  []*x509.Certificate
	client *access.Certificate // nil: the peer is a node
	since  time.Time

	checkedWith *material // the files whose authority has signed the chain
	isRefused   bool      // at the last check
}

// watch has the certificate of a connection checked until the connection is closed.
func (l *Link) watch(t *trackedConn) {
	secured, isTLS := t.Conn.(*tls.Conn)
	if !isTLS {
		return
	}
	if chain := secured.ConnectionState().PeerCertificates; len(chain) > 0 {
		l.certified.Store(t, &certifiedConn{conn: t, chain: chain, client: describe(chain[0]), since: time.Now()})
	}
}

// recheckAll closes the connections whose certificates don't count any more, until ctx ends. It closes a connection at its
// second failed check, so that the API has had the time to tell a client why.
func (l *Link) recheckAll(ctx context.Context) {
	for l.cfg.Identity != nil && sleep.For(ctx, recheckInterval) {
		files := l.cfg.Identity.current()
		for _, value := range l.certified.Range {
			c, _ := value.(*certifiedConn)
			why := l.refusalOf(c, files)
			if why != "" && c.isRefused {
				l.log.Warn("a connection is closed, because its certificate "+why, "peer", whoFromCertificate(c.chain[0]).Name, "address", c.conn.RemoteAddr())
				l.certified.Delete(c.conn)
				_ = c.conn.raw.Close() // Its user closes the rest.
			}
			c.isRefused = why != ""
		}
	}
}

// refusalOf says why a certificate doesn't count any more; empty: it does. A connection between nodes outlasts its
// certificate's expiry, since nodes renew their certificates while they forward calls.
func (l *Link) refusalOf(c *certifiedConn, files *material) string {
	switch {
	case c.checkedWith != files && !c.isSignedBy(files.authority):
		return "has an authority that ca.pem no longer has"
	case c.client == nil:
	case time.Now().After(c.client.Expires):
		return "has expired"
	case l.cfg.IsRevoked != nil && l.cfg.IsRevoked(c.client):
		return "was revoked"
	}
	c.checkedWith = files
	return ""
}

func (c *certifiedConn) isSignedBy(authority *x509.CertPool) bool {
	rest := x509.NewCertPool()
	for _, issuer := range c.chain[1:] {
		rest.AddCert(issuer)
	}
	_, err := c.chain[0].Verify(x509.VerifyOptions{Roots: authority, Intermediates: rest, CurrentTime: c.since, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err == nil
}
