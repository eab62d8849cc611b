//go:build integration

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestClusterIsRestoredUnderTLSByTheManualsCommands restores a backup on the node that
// doesn't have the authority's key, and lets the other one join again with an empty data
// directory and its old certificates.
func TestClusterIsRestoredUnderTLSByTheManualsCommands(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	folder := func(name string) string { return filepath.Join(p.dir, "tls-"+name) }
	on := func(node string) string { return "--data-dir=" + filepath.Join(p.dir, node) }
	addressOf := func(s *server) string {
		_, address, _ := strings.Cut(strings.TrimSpace(s.ready), "cluster_address=")
		return address
	}
	join := func(name string, member *server, at string) *server {
		token := strings.TrimSpace(p.must(t, "cluster", "token", on(at)))
		return p.node(t, name, "--tls-dir", folder(name), "--join", addressOf(member), "--join-token", token)
	}
	p.must(t, "cluster", "init-tls", "--dir", folder("n1"))
	first := p.node(t, "n1", "--tls-dir", folder("n1"))
	second := join("n2", first, "n1")
	p.must(t, "call", "add", "item=apples", "--session", "s", on("n1"))
	backup := filepath.Join(p.dir, "backup")
	p.must(t, "cluster", "backup", backup, on("n1"))
	second.stop(t, syscall.SIGTERM)
	first.stop(t, syscall.SIGTERM)

	p.must(t, "cluster", "restore", backup, on("n2"))
	second = p.node(t, "n2", "--tls-dir", folder("n2"))
	if err := os.RemoveAll(filepath.Join(p.dir, "n1")); err != nil {
		t.Fatal(err)
	}
	join("n1", second, "n2")
	if text := p.must(t, "call", "add", "item=bread", "--session", "s", on("n1")); !strings.Contains(text, "apples") || !strings.Contains(text, "bread") {
		t.Errorf("its session has %s", text)
	}
}

func TestCallersCertificateCallsAndAdministersNothing(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	tls := filepath.Join(p.dir, "tls")
	p.must(t, "cluster", "init-tls", "--dir", tls, "--client", "web")
	p.must(t, "cluster", "init-tls", "--dir", tls, "--operator", "ann")
	n := p.node(t, "n1", "--tls-dir", tls)
	_, address, _ := strings.Cut(strings.TrimSpace(n.ready), "cluster_address=")
	as := func(name string, args ...string) outcome {
		return p.run(t, append(args, "--host", address, "--set", "tls_dir="+filepath.Join(tls, "clients", name))...)
	}
	for _, name := range []string{"web", "ann"} {
		if o := as(name, "call", "add", "item=apples", "--session", "s"); o.code != 0 {
			t.Errorf("%s can't call: %s", name, o.stderr)
		}
	}
	if o := as("web", "cluster", "token"); o.code != 1 || o.stdout != "" || !strings.Contains(o.stderr, "permission_denied") || !strings.Contains(o.stderr, "init-tls --operator") {
		t.Errorf("a caller asks for a token: %d %s%s", o.code, o.stdout, o.stderr)
	}
	token := as("ann", "cluster", "token", "--label", "for n2")
	list := as("ann", "cluster", "token", "list")
	if token.code != 0 || !strings.Contains(list.stdout, "for n2") || strings.Contains(list.stdout, strings.TrimSpace(token.stdout)) {
		t.Errorf("an operator: %+v, then %+v", token, list)
	}
}
