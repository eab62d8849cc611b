package tokens_test

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/tokens"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestNameCanBeCreatedAndRevokedOnEachNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		first, second := create(t, a), create(t, b)
		wantRoles(t, first, "call call", a, b)
		wantRoles(t, second, "- call", a, b)
		revoke(t, a, "")
		wantRoles(t, second, "- -", a, b)
		revoke(t, b, "")
		wantRoles(t, first, "- -", a, b)
		if left := a.link.List("revoked-tokens"); len(left) != 3 {
			t.Errorf("want two secrets and one name: %v", left)
		}
	})
}

func TestNodeThatWasAwayEndsOnlyTokensFromBeforeTheRevocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		earlier := create(t, b.dir)
		wantRoles(t, earlier, "- call", a, b)
		b.stop()
		revoke(t, a, errdefs.InvalidArguments)
		time.Sleep(time.Second)
		check(t, os.Chtimes(b.file(), time.Now(), time.Now()))
		b.start(t, a.link.RecordStore)
		wantRoles(t, earlier, "- -", a, b)
		b.stop()
		revoke(t, a, "")
		later := create(t, b.dir)
		b.start(t, a.link.RecordStore)
		wantRoles(t, later, "- call", a, b)
	})
}

func TestCertificateGetsRightsAgainWithoutTheRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		grant := func(on tokens.Admin, role access.Role) {
			_, err := on.Create(t.Context(), heir(access.Token{Name: "shop", Role: role, Certificate: true, Expires: time.Now().Add(time.Hour)}))
			check(t, err)
		}
		want := func(n *node, role access.Role) {
			time.Sleep(3 * time.Second)
			if p, err := n.store.ByCertificate(t.Context(), "shop"); err != nil || p.Role != role {
				t.Fatalf("got %v, %v; want %s", p, err, role)
			}
		}
		grant(a, access.Admin)
		grant(b, access.Admin)
		a.link.fault.Store(errdefs.New(errdefs.NoQuorum, "not now"))
		revoke(t, a, errdefs.NoQuorum)
		grant(a, access.Read)
		want(a, access.Read)
		a.link.fault.Store(nil)
		want(b, access.Read)
		a.stop()
		revoke(t, a.dir, errdefs.HostUnreachable)
		grant(a.dir, access.Call)
		a.start(t, b.link.RecordStore)
		want(a, access.Call)
	})
}
