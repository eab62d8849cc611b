//go:build unix

package assembly_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// tlsConfig is the configuration of a node under TLS.
func tlsConfig(t *testing.T, data, certificates string, knobs ...string) assembly.Config {
	t.Helper()
	cfg := config(t, append([]string{"cluster_listen=127.0.0.1:0", "tls_dir=" + certificates}, knobs...)...)
	cfg.DataDir, cfg.Workers = data, 1
	return cfg
}

func TestNodeJoinsUnderTLSForATokenAndStartsAgainWithout(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	certificates, data, theirs := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "tls")
	authority, err := link.NewAuthority(certificates, "a test's cluster")
	if err != nil {
		t.Fatal(err)
	}
	one := start(t, tlsConfig(t, t.TempDir(), certificates))
	token := link.NewToken(authority.Hash())
	joining := []string{"join=" + one.ClusterAddress(), "join_token=" + token.String()}
	if _, err := assembly.Start(t.Context(), tlsConfig(t, t.TempDir(), t.TempDir(), joining...)); errdefs.ReasonOf(err) != errdefs.Unauthenticated {
		t.Errorf("with a token that isn't known: %v", err)
	}
	if err := one.Cluster().AddToken(t.Context(), cluster.Token{Hash: token.SecretHash(), Uses: 1}); err != nil {
		t.Fatal(err)
	}
	two, err := assembly.Start(t.Context(), tlsConfig(t, data, theirs, joining...))
	if err != nil {
		t.Fatal(err)
	}
	if n := len(two.Cluster().Overview().Members); n != 2 {
		t.Errorf("it sees %d members", n)
	}
	if _, err := os.Stat(filepath.Join(theirs, "ca-key.pem")); err == nil {
		t.Error("it has the authority's key")
	}
	id := two.Cluster().ID()
	if err := two.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	again := start(t, tlsConfig(t, data, theirs, joining[0]))
	if again.Cluster().ID() != id {
		t.Errorf("it's %s, and was %s", again.Cluster().ID(), id)
	}
}

// tokenOf makes a running node of an authority admit new nodes.
func tokenOf(t *testing.T, h *assembly.Host, a *link.Authority) string {
	t.Helper()
	token := link.NewToken(a.Hash())
	if err := h.Cluster().AddToken(t.Context(), cluster.Token{Hash: token.SecretHash(), Uses: 1}); err != nil {
		t.Fatal(err)
	}
	return token.String()
}

func TestMachineThatLostItsDataComesBackWithItsOldCertificates(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	certificates, theirs := t.TempDir(), filepath.Join(t.TempDir(), "tls")
	authority, err := link.NewAuthority(certificates, "a test's cluster")
	if err != nil {
		t.Fatal(err)
	}
	one := start(t, tlsConfig(t, t.TempDir(), certificates))
	var ids []string
	for range 2 {
		joining := []string{"join=" + one.ClusterAddress(), "join_token=" + tokenOf(t, one, authority)}
		two, err := assembly.Start(t.Context(), tlsConfig(t, t.TempDir(), theirs, joining...))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := assembly.Start(t.Context(), tlsConfig(t, t.TempDir(), theirs, joining...)); errdefs.ReasonOf(err) != errdefs.Exists {
			t.Errorf("another node got the folder of a running one: %v", err)
		}
		ids = append(ids, two.Cluster().ID())
		if err := two.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if ids[0] == ids[1] {
		t.Errorf("both are %s", ids[0])
	}
}

func TestRestoredNodeKeepsItsCertificateWithoutTheAuthoritysKey(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	certificates, data := t.TempDir(), t.TempDir()
	if _, err := link.NewAuthority(certificates, "a test's cluster"); err != nil {
		t.Fatal(err)
	}
	one, err := assembly.Start(t.Context(), tlsConfig(t, data, certificates))
	if err != nil {
		t.Fatal(err)
	}
	id := one.Cluster().ID()
	var backup bytes.Buffer
	if err := errors.Join(one.Cluster().Backup(t.Context(), &backup), one.Shutdown(t.Context()), os.Remove(filepath.Join(certificates, "ca-key.pem"))); err != nil {
		t.Fatal(err)
	}
	if r, err := assembly.Restore(data, &backup, 0); err != nil || r.Node != id {
		t.Fatalf("%+v, %v; want node %s", r, err, id)
	}
	if again := start(t, tlsConfig(t, data, certificates)); again.Cluster().ID() != id {
		t.Errorf("it's %s", again.Cluster().ID())
	}
}
