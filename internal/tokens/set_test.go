package tokens_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/tokens"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRegistry(t *testing.T) replicated.RecordStore {
	t.Helper()
	n, err := cluster.Open(t.Context(), cluster.Config{Dir: t.TempDir(), Node: "n", Logger: hclog.NewNullLogger()})
	check(t, err)
	t.Cleanup(func() { check(t, n.Close()) })
	return n.Records()
}

// link is a node's way to the registry. Its writes fail while it has a fault.
type link struct {
	replicated.RecordStore

	fault atomic.Pointer[errdefs.Error]
}

func (l *link) Put(ctx context.Context, table, key string, value []byte, expected uint64) (uint64, error) {
	if err := l.fault.Load(); err != nil {
		return 0, err
	}
	return l.RecordStore.Put(ctx, table, key, value, expected)
}

func (l *link) Delete(ctx context.Context, table, key string, expected uint64) error {
	if err := l.fault.Load(); err != nil {
		return err
	}
	return l.RecordStore.Delete(ctx, table, key, expected)
}

type node struct {
	*tokens.Set

	dir   tokens.DataDir
	link  *link
	store *access.Store
	stop  func()
}

func (n *node) start(t *testing.T, registry replicated.RecordStore) {
	t.Helper()
	caughtUp := make(chan struct{})
	close(caughtUp)
	n.link, n.store = &link{RecordStore: registry}, access.NewStore(n.dir.Folder(), func(error) {})
	n.Set = tokens.Open(tokens.Config{
		Dir: n.dir, Store: n.store, Records: n.link, CaughtUp: caughtUp, IsNode: true,
		Logger: hclog.NewNullLogger(), OnFileRemoved: func(context.Context, string) {}, AreAllCurrent: func() bool { return true },
		HasData: func(context.Context, string) (bool, error) { return false, nil }, Issued: func() []access.Certificate { return nil },
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.store.Run(ctx) })
	running.Go(func() { n.Run(ctx) })
	n.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(n.stop)
}

func (n *node) file() string { return filepath.Join(n.dir.Folder(), "shop.json") }

func twoNodes(t *testing.T) (a, b *node) {
	t.Helper()
	registry := newRegistry(t)
	a, b = &node{dir: tokens.DataDir(t.TempDir())}, &node{dir: tokens.DataDir(t.TempDir())}
	a.start(t, registry)
	b.start(t, registry)
	return a, b
}

// heir is a token that may take a used name.
func heir(t access.Token) tokens.New { return tokens.New{Token: t, Inherits: true} }

func create(t *testing.T, on tokens.Admin) string {
	t.Helper()
	out, err := on.Create(t.Context(), heir(access.Token{Name: "shop", Role: access.Call}))
	check(t, err)
	return out.Secret
}

func revoke(t *testing.T, on tokens.Admin, want errdefs.Reason) {
	t.Helper()
	if _, err := on.Revoke(t.Context(), "shop"); errdefs.ReasonOf(err) != want {
		t.Fatalf("revoke: %v, want %q", err, want)
	}
}

// wantRoles says, after a second, which role a secret has on each node; "-" stands for a refusal.
func wantRoles(t *testing.T, secret, want string, nodes ...*node) {
	t.Helper()
	time.Sleep(time.Second)
	synctest.Wait()
	var got []string
	for _, n := range nodes {
		role := "-"
		if p, err := n.store.BySecret(t.Context(), secret); err == nil {
			role = string(p.Role)
		}
		got = append(got, role)
	}
	if strings.Join(got, " ") != want {
		t.Fatalf("roles %v, want %s", got, want)
	}
}

func TestRevokedTokenLeavesItsNameFreeOnEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		first := create(t, a)
		wantRoles(t, first, "call call", a, b)
		if _, err := a.Create(t.Context(), heir(access.Token{Name: "shop", Role: access.Admin})); errdefs.ReasonOf(err) != errdefs.Exists {
			t.Errorf("the same name: %v", err)
		}
		revoke(t, b, "")
		second := create(t, a)
		wantRoles(t, first, "- -", a, b)
		wantRoles(t, second, "call call", a, b)
	})
}

func TestCopyOnANodeThatWasDownIsRevokedToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		secret := create(t, a.dir)
		wantRoles(t, secret, "call -", a, b)
		b.stop()
		check(t, os.CopyFS(b.dir.Folder(), os.DirFS(a.dir.Folder())))
		revoke(t, a, "")
		b.start(t, a.link.RecordStore)
		if _, err := b.store.BySecret(t.Context(), secret); err == nil {
			t.Error("the first request is accepted")
		}
	})
}

func TestImportKeepsSecretAndLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		secret := create(t, a.dir)
		login, err := a.store.BySecret(t.Context(), secret)
		if a.Import(t.Context(), []string{"shop", "none"}) == nil {
			t.Error("an unknown name is imported")
		}
		wantRoles(t, secret, "call -", a, b)
		check(t, errors.Join(err, a.Import(t.Context(), []string{"shop"}), a.Import(t.Context(), []string{"shop"})))
		wantRoles(t, secret, "call call", a, b)
		check(t, login.Valid())
		if _, err := os.Stat(a.file()); err == nil {
			t.Error("the file is still there")
		}
	})
}

func TestClusterFollowsTheFileOfACreatedToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		secret := create(t, a)
		text, err := os.ReadFile(a.file())
		check(t, errors.Join(err, os.WriteFile(a.file(), []byte("{"), 0o600)))
		wantRoles(t, secret, "- call", a, b)
		if got := strings.Join(a.Warnings(), ""); !strings.Contains(got, "the others accept it") {
			t.Errorf("it warns: %s", got)
		}
		check(t, os.WriteFile(a.file(), []byte(strings.Replace(string(text), "call", "read", 1)), 0o600))
		wantRoles(t, secret, "read read", a, b)
		check(t, os.Remove(a.file()))
		wantRoles(t, secret, "- -", a, b)
	})
}

func TestOlderCopyOfADataDirectoryUndoesNoEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		secret, older := create(t, a), t.TempDir()
		wantRoles(t, secret, "call call", a, b)
		text, err := os.ReadFile(a.file())
		check(t, errors.Join(err, os.CopyFS(older, os.DirFS(string(a.dir)))))
		check(t, os.WriteFile(a.file(), []byte(strings.Replace(string(text), "call", "read", 1)), 0o600))
		wantRoles(t, secret, "read read", a, b)
		a.stop()
		a.dir = tokens.DataDir(older)
		a.start(t, b.link.RecordStore)
		wantRoles(t, secret, "read read", a, b)
		if got := strings.Join(a.Warnings(), ""); !strings.Contains(got, "shop.json is ignored") {
			t.Errorf("it warns: %s", got)
		}
	})
}

func TestWipedNodeRevokesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		secret := create(t, a)
		wantRoles(t, secret, "call call", a, b)
		check(t, os.RemoveAll(string(a.dir)))
		wantRoles(t, secret, "call call", a, b)
	})
}

func TestChangesThatCannotBeWrittenHoldHereAndArePassedOnAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		first := create(t, b)
		a.link.fault.Store(errdefs.New(errdefs.NoQuorum, "not now"))
		revoke(t, a, errdefs.NoQuorum)
		second := create(t, a)
		wantRoles(t, first, "- call", a, b)
		wantRoles(t, second, "call -", a, b)
		if len(a.Warnings()) != 1 {
			t.Errorf("warnings: %q", a.Warnings())
		}
		a.stop()
		a.start(t, b.link.RecordStore)
		wantRoles(t, first, "- -", a, b)
		wantRoles(t, second, "call call", a, b)
	})
}

func TestRevocationOnAStoppedNodeIsPassedOnAtItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		secret := create(t, a)
		b.stop()
		revoke(t, b.dir, errdefs.HostUnreachable)
		b.start(t, a.link.RecordStore)
		wantRoles(t, secret, "- -", a, b)
	})
}

func TestRestoredBackupBringsNoRevokedTokenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		secret, backup := create(t, a), newRegistry(t)
		r, _ := a.link.Get("tokens", "shop")
		_, err := backup.Put(t.Context(), "tokens", r.Key, r.Value, replicated.Absent)
		check(t, err)
		revoke(t, a, "")
		b.stop()
		b.start(t, backup)
		joined := &node{dir: tokens.DataDir(t.TempDir())}
		joined.start(t, backup)
		wantRoles(t, secret, "- -", b, joined)
	})
}

func TestRevokedCertificateGetsOnlyItsNewRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		old := access.Token{Name: "shop", Role: access.Admin, Certificate: true}
		_, err := a.Create(t.Context(), heir(old))
		check(t, err)
		revoke(t, b, "")
		_, err = a.Create(t.Context(), heir(access.Token{Name: "shop", Role: access.Read, Certificate: true}))
		check(t, errors.Join(err, access.Write(b.dir.Folder(), old)))
		check(t, os.Chtimes(b.file(), time.Now(), time.Now()))
		_, _ = b.store.Files()
		if p, err := b.store.ByCertificate(t.Context(), "shop"); err != nil || p.Role != access.Read {
			t.Errorf("got %v, %v", p, err)
		}
		revoke(t, a, "")
		if _, err := b.store.ByCertificate(t.Context(), "shop"); err == nil {
			t.Error("it's accepted after the second revocation")
		}
	})
}

func TestExpiredTokensAndTheirOldRevocationsLeaveTheRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		out, err := a.Create(t.Context(), heir(access.Token{Name: "shop", Role: access.Call, Expires: time.Now().Add(-48 * time.Hour)}))
		check(t, err)
		_, err = a.link.Put(t.Context(), "revoked-tokens", "old", []byte("1999-01-01T00:00:00Z"), replicated.Absent)
		check(t, err)
		revoke(t, b, "")
		wantRoles(t, out.Secret, "- -", a, b)
		listed, _ := a.List(t.Context())
		if len(listed)+len(a.link.List("tokens")) > 0 || len(a.link.List("revoked-tokens")) != 2 {
			t.Errorf("%v is left", listed)
		}
	})
}

func TestCertificateThatTwoNodesWereGivenSettlesOnOneFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		for n, role := range map[*node]access.Role{a: access.Read, b: access.Admin} {
			n.link.fault.Store(errdefs.New(errdefs.NoQuorum, "not now"))
			_, err := n.Create(t.Context(), heir(access.Token{Name: "shop", Role: role, Certificate: true}))
			check(t, err)
		}
		for _, n := range []*node{a, b} {
			n.link.fault.Store(nil)
			time.Sleep(3 * time.Second)
		}
		if p, err := b.store.ByCertificate(t.Context(), "shop"); err != nil || p.Role != access.Read || len(b.Warnings()) != 1 {
			t.Errorf("got %v, %v; warnings: %q", p, err, b.Warnings())
		}
		before, _ := a.link.Get("tokens", "shop")
		time.Sleep(3 * time.Second)
		if after, _ := a.link.Get("tokens", "shop"); after.Version != before.Version {
			t.Error("the nodes go on overwriting each other")
		}
	})
}

func TestRevocationLastsAsLongAsTheLongestLivedCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		_, err := a.Create(t.Context(), heir(access.Token{Name: "shop", Role: access.Call, Certificate: true, Expires: time.Now().Add(time.Hour)}))
		check(t, errors.Join(err, access.Write(b.dir.Folder(), access.Token{Name: "shop", Role: access.Call, Certificate: true})))
		revoke(t, b, "")
		if until := string(a.link.List("revoked-tokens")[0].Value); until != (time.Time{}).Format(time.RFC3339) {
			t.Errorf("it's forgotten after %s", until)
		}
	})
}

func TestCutOffNodeDoesNotDenyANameThatItHasNotHeardOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := twoNodes(t)
		a.link.fault.Store(errdefs.New(errdefs.NoQuorum, "not now"))
		revoke(t, a, errdefs.NoQuorum)
	})
}

func TestExpiredCertificateIsNotTakenForItsRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		for i, want := range []errdefs.Reason{"", errdefs.Exists} {
			_, err := []*node{a, b}[i].Create(t.Context(), heir(access.Token{Name: "shop", Role: access.Call, Certificate: true, Expires: time.Now().Add(time.Second)}))
			if errdefs.ReasonOf(err) != want {
				t.Errorf("got %v, want %q", err, want)
			}
			time.Sleep(2 * time.Second)
		}
	})
}
