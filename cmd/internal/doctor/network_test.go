//go:build unix

package doctor_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"net"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/doctor"
)

// anyPort is free for a listener, and takes no connection.
const anyPort = "127.0.0.1:0"

func takenPort(t *testing.T) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", anyPort)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	return listener.Addr().String()
}

func TestPortsMustBeFree(t *testing.T) {
	t.Parallel()
	for address, status := range map[string]doctor.Status{anyPort: doctor.OK, takenPort(t): doctor.Failed} {
		forHTTP, forCluster := withoutPools(t), withoutPools(t)
		forHTTP.Config.HTTPListen, forCluster.Config.ClusterListen = address, address
		run(t, forHTTP, nil).want(t, "ports", status, address)
		run(t, forCluster, nil).want(t, "ports", status, address)
	}
}

func TestOtherNodesMustTakeConnections(t *testing.T) {
	t.Parallel()
	for address, status := range map[string]doctor.Status{anyPort: doctor.Failed, takenPort(t): doctor.OK} {
		d := withoutPools(t)
		d.Config.Join = []string{address}
		run(t, d, nil).want(t, "peers", status, address)
		d.Config.ClusterListen = address
		run(t, d, nil).wantNone(t, "peers")
	}
}

// certificate is PEM that has another block first.
func certificate(t *testing.T, from, until time.Time) string {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{NotBefore: from, NotAfter: until}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "OTHER"})) + string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func TestCertificateMustBeValidNowAndShouldBeForThirtyDays(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Now().Add(time.Duration(n) * 24 * time.Hour) }
	for _, c := range []struct {
		file   string
		status doctor.Status
		text   string
	}{
		{certificate(t, day(-1), day(31)), doctor.OK, "valid until"},
		{certificate(t, day(-1), day(29)), doctor.Warning, "expires on"},
		{certificate(t, day(-2), day(-1)), doctor.Failed, "valid only from"},
		{certificate(t, day(1), day(100)), doctor.Failed, "valid only from"},
		{"text", doctor.Failed, "no certificate in PEM"},
	} {
		d := withoutPools(t)
		d.Config.HTTPTLSCert = writeFile(t, t.TempDir(), "http.crt", c.file)
		run(t, d, nil).want(t, "certificates", c.status, c.text)
	}
}

func TestOnlyANodeThatJoinsMayLackItsCertificates(t *testing.T) {
	t.Parallel()
	for status, join := range map[doctor.Status][]string{doctor.Failed: nil, doctor.Warning: {takenPort(t)}} {
		d := withoutPools(t)
		d.Config.TLSDir, d.Config.Join = t.TempDir(), join
		if got := run(t, d, nil)["certificates"]; len(got) != 2 || got[0].Status != status || got[1].Status != status {
			t.Errorf("with join %q: %q", join, got)
		}
	}
}
