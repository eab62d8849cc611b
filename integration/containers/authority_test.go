//go:build integration && linux

package containers_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestZoneIsReadWithAnOlderClustersCertificates(t *testing.T) {
	slow.System(t)
	python := filepath.Join(useTools(t), "python", "bin", "python3")
	r := rig{t}
	cluster, stranger, account := r.oldAuthority(), r.oldAuthority(), t.TempDir()
	r.write(account, "ca.crt", cluster.pem)
	r.write(account, "token", "token")
	lookUp := func(certificate tls.Certificate) []string {
		return []string{
			"env", "KUBERNETES_SERVICE_HOST=127.0.0.1", "KUBERNETES_SERVICE_PORT=" + r.serveNode(certificate), "NODE_NAME=machine",
			python, "-I", "packaging/chart/zone.py", account, filepath.Join(account, "zone"),
		}
	}

	r.refused("CERTIFICATE_VERIFY_FAILED", lookUp(stranger.issue("127.0.0.1"))...)
	r.refused("IP address mismatch", lookUp(cluster.issue("127.0.0.2"))...)
	r.run(lookUp(cluster.issue("127.0.0.1"))...)
	r.contains(r.read(account, "zone"), "west")
}

// authority is a cluster's certificate authority.
type authority struct {
	rig

	template *x509.Certificate
	key      ed25519.PrivateKey
	pem      string
}

// oldAuthority has no key usage, and the certificates that it issues have no key identifiers.
func (r rig) oldAuthority() *authority {
	public, key, err := ed25519.GenerateKey(nil)
	r.check(err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "kubernetes"}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	r.check(err)
	return &authority{rig: r, template: template, key: key, pem: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))}
}

func (a *authority) issue(address string) tls.Certificate {
	public, key, err := ed25519.GenerateKey(nil)
	a.check(err)
	server := &x509.Certificate{Subject: pkix.Name{CommonName: "kube-apiserver"}, NotAfter: a.template.NotAfter, IPAddresses: []net.IP{net.ParseIP(address)}}
	der, err := x509.CreateCertificate(rand.Reader, server, a.template, public, a.key)
	a.check(err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// serveNode shows a Node in the zone "west" on loopback, and returns the port.
func (r rig) serveNode(certificate tls.Certificate) string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"metadata": {"labels": {"topology.kubernetes.io/zone": "west"}}}`)
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	r.Cleanup(server.Close)
	_, port, err := net.SplitHostPort(server.Listener.Addr().String())
	r.check(err)
	return port
}
