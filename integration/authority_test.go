//go:build integration && linux

package integration_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// sharedAuthority is the folder of the authority that the clusters of place.member have. So one certificate, in its
// folder operator, opens all their ports.
var sharedAuthority = sync.OnceValue(func() string {
	dir := filepath.Join(filepath.Dir(binary), "tls")
	if a, err := link.NewAuthority(dir, "the tests"); err == nil { // Each use of the folder reports a failure.
		_, _ = a.IssueClientAs(filepath.Join(dir, "operator"), "test", link.RoleOperator)
	}
	return dir
})

// giveSharedAuthority prepares the data directory of a node that has no certificates yet.
func giveSharedAuthority(t *testing.T, data string) {
	t.Helper()
	dir := filepath.Join(data, "tls")
	if _, err := os.Stat(dir); err == nil {
		return
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ca.pem", "ca-key.pem"} {
		content, err := os.ReadFile(filepath.Join(sharedAuthority(), name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), content, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func isClusterPort(target string) bool { return strings.HasPrefix(target, "127.") }

// operatorEnv gives a command the certificate for a cluster's port, if its flag --host names such a port.
func operatorEnv(args []string) []string {
	if i := slices.Index(args, "--host"); i < 0 || i+1 == len(args) || !isClusterPort(args[i+1]) {
		return nil
	}
	return []string{"SNAKEPIT_TLS_DIR=" + filepath.Join(sharedAuthority(), "operator")}
}

// asOperator returns the options with which a client dials a socket, or the ports of members.
func asOperator(t *testing.T, target string) []client.Option {
	t.Helper()
	if !isClusterPort(target) {
		return nil
	}
	return []client.Option{client.WithTLS(program.OperatorTLS(t, sharedAuthority()))}
}

// loopbackNode starts a node that has no certificates from the test.
func (p *place) loopbackNode(t *testing.T, name, address string, more ...string) *server {
	t.Helper()
	own := []string{"--data-dir", filepath.Join(p.dir, name), "--set", "node=" + name, "--workers", "1", "--cluster-listen", address}
	return p.serve(t, p.adapter(t, "shapes.py"), slices.Concat(own, p.timing, more)...)
}

func TestClustersPortOnLoopbackAuthenticatesWithNothingSet(t *testing.T) {
	t.Parallel()
	p, first, second := newPlace(t), program.FreeAddress(t), program.FreeAddress(t)
	on := func(node string) string { return "--data-dir=" + filepath.Join(p.dir, node) }
	p.loopbackNode(t, "n1", first)
	p.loopbackNode(t, "n2", second, "--join", first, "--join-token", strings.TrimSpace(p.must(t, "cluster", "token", on("n1"))))
	p.must(t, "cluster", "init-tls", "--client", "shop", on("n1"))
	for _, address := range []string{first, second} {
		for _, words := range [][]string{{"call", "visit", "--session", "ann"}, {"token", "create", "mine", "--role", "admin"}} {
			o := p.run(t, append(words, "--host="+address)...)
			if o.code == 0 || !strings.Contains(o.stderr, "init-tls --client") || !strings.Contains(o.stderr, "cluster_insecure") {
				t.Errorf("%s without a certificate: %+v", words, o)
			}
		}
		c, err := client.Dial(t.Context(), address)
		if err == nil {
			err = c.Call(t.Context(), "visit", nil, nil)
			_ = c.Close()
		}
		if errdefs.ReasonOf(err) != errdefs.Unauthenticated {
			t.Errorf("a Go client without a certificate: %v", err)
		}
		p.must(t, "call", "visit", "--session", "ann", "--host="+address, "--set", "tls_dir="+filepath.Join(p.dir, "n1", "tls", "clients", "shop"))
	}
}

func TestOpenClusterNeedsItsKnobAndIsNeverCutOffWithoutIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p, first, second := newPlace(t), program.FreeAddress(t), program.FreeAddress(t)
	on := func(node string) string { return "--data-dir=" + filepath.Join(p.dir, node) }
	file := filepath.Join(p.dir, "open.yaml")
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	wantStep := func(args ...string) {
		t.Helper()
		if o := p.run(t, args...); o.code == 0 || !strings.Contains(o.stderr, "cluster_insecure") {
			t.Errorf("%s: %+v", args, o)
		}
	}
	upgradeIsRefused := func() {
		t.Helper()
		write("open.yaml", "cluster_insecure: false")
		wantStep("upgrade", on("n1"))
		p.must(t, "call", "visit", "--session", "ann", "--host="+first)
		write("open.yaml", "cluster_insecure: true")
	}
	serve := []string{"serve", p.adapter(t, "shapes.py"), "--set", "python=" + program.Python(t)}
	write("open.yaml", "cluster_insecure: true")
	wantStep(append(serve, "-c", file, on("wide"), "--cluster-listen", "0.0.0.0:0")...)

	n1 := p.loopbackNode(t, "n1", first, "-c", file)
	upgradeIsRefused()
	join := []string{"--join", first, "--join-token", strings.TrimSpace(p.must(t, "cluster", "token", on("n1")))}
	wantStep(slices.Concat(serve, join, []string{on("closed"), "--cluster-listen", second})...)
	n2 := p.loopbackNode(t, "n2", second, append(join, "-c", file)...)
	upgradeIsRefused()
	n2.stop(t, syscall.SIGTERM)
	wantStep(append(serve, on("n2"), "--cluster-listen", second)...)
	n1.stop(t, syscall.SIGTERM)

	write("secret", rand.Text()+rand.Text())
	closed := []string{"--set", "cluster_secret_file=secret", "--set", "bootstrap_expect=2", "--join", first + "," + second}
	var starting sync.WaitGroup
	for name, address := range map[string]string{"n1": first, "n2": second} {
		starting.Go(func() { p.loopbackNode(t, name, address, closed...) })
	}
	starting.Wait()
	wantStep("call", "visit", "--host="+first)
	if visits := p.must(t, "call", "visit", "--session", "ann", on("n2")); strings.TrimSpace(visits) != "3" {
		t.Errorf("the session counts %s", visits)
	}
}

func TestOneFileTrustsTheHTTPPortsOfAllNodesWithOneSecret(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p, first := newPlace(t), program.FreeAddress(t)
	if err := os.WriteFile(filepath.Join(p.dir, "secret"), []byte(rand.Text()+rand.Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	shared := append(knobs("cluster_secret_file=secret", "http_tls_auto=true"), "-o", "json")
	nodes := []*server{p.loopbackNode(t, "n1", first, shared...), p.loopbackNode(t, "n2", program.FreeAddress(t), append(shared, "--join", first)...)}
	p.loopbackNode(t, "stranger", program.FreeAddress(t), shared...)
	for node, isTrusted := range map[string]bool{"n1": true, "n2": true, "stranger": false} {
		certificate, _ := os.ReadFile(filepath.Join(p.dir, node, "http-ca.crt"))
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(certificate)
		for _, s := range nodes {
			conn, err := tls.Dial("tcp", strings.TrimPrefix(decode[struct{ URL string }](t, s.ready).URL, "https://"), &tls.Config{RootCAs: roots})
			if (err == nil) != isTrusted {
				t.Errorf("with the file of %s: %v", node, err)
			}
			if err == nil {
				_ = conn.Close()
			}
		}
	}
}
