package tokens_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/tokens"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func rotate(t *testing.T, on tokens.Admin, overlap time.Duration) string {
	t.Helper()
	out, err := on.Rotate(t.Context(), tokens.Rotation{Name: "shop", Overlap: overlap})
	check(t, err)
	return out.Secret
}

func TestFormerSecretKeepsItsLoginsUntilTheOverlapEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		first := create(t, a)
		login, err := a.store.BySecret(t.Context(), first)
		check(t, err)
		second := rotate(t, b, 10*time.Second)
		wantRoles(t, first, "call call", a, b)
		wantRoles(t, second, "call call", a, b)
		check(t, login.Valid())
		time.Sleep(10 * time.Second)
		wantRoles(t, first, "- -", a, b)
		wantRoles(t, second, "call call", a, b)
		if login.Valid() == nil || len(a.Warnings()) > 0 {
			t.Errorf("the login is valid, or the node warns: %q", a.Warnings())
		}
	})
}

func TestRevocationEndsBothSecretsOfARotatedToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		first := create(t, a)
		second := rotate(t, a, time.Hour)
		revoke(t, b, "")
		wantRoles(t, first, "- -", a, b)
		wantRoles(t, second, "- -", a, b)
	})
}

func TestRotationDoesNotUndoARevocationThatArrivesLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		first := create(t, a)
		b.stop()
		revoke(t, b.dir, errdefs.HostUnreachable)
		time.Sleep(time.Second)
		second := rotate(t, a, time.Hour)
		b.start(t, a.link.RecordStore)
		wantRoles(t, first, "- -", a, b)
		wantRoles(t, second, "- -", a, b)
	})
}

func TestMistypedRevocationReservesNoName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		revoke(t, a, errdefs.InvalidArguments)
		a.stop()
		a.start(t, b.link.RecordStore)
		if a.HasName("shop") || b.HasName("shop") {
			t.Error("the name counts as a token's")
		}
	})
}

func TestTokenThatOnlyAFileHasIsRotatedInThatFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := twoNodes(t)
		first := create(t, a.dir)
		second := rotate(t, a.dir, time.Hour)
		wantRoles(t, first, "call", a)
		third := rotate(t, a, time.Hour)
		wantRoles(t, first, "-", a)
		wantRoles(t, second, "call", a)
		wantRoles(t, third, "call", a)
	})
}

func TestNameOfAnotherNodesEndedTokenIsGivenOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		wantRoles(t, create(t, a.dir), "call -", a, b)
		check(t, access.Revoke(a.dir.Folder(), "shop"))
		time.Sleep(time.Second)
		for _, on := range []tokens.Admin{b, a.dir} {
			if _, err := on.Create(t.Context(), tokens.New{Token: access.Token{Name: "shop", Role: access.Call}}); errdefs.ReasonOf(err) != errdefs.Exists {
				t.Errorf("got %v", err)
			}
		}
		if !b.HasName("shop") || b.HasName("acme") {
			t.Error("the other node doesn't know which names tokens have had")
		}
	})
}

func TestRevokedCertificateStaysRevokedAfterARestoreOfAnEarlierBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		stolen := access.Certificate{Name: "ann@example.com", Serial: "5f", Issued: time.Now(), Expires: time.Now().Add(time.Hour)}
		b.NoteCertificate(stolen)
		time.Sleep(time.Second)
		ended, err := a.RevokeCertificates(t.Context(), stolen.Name, "")
		check(t, err)
		b.stop()
		b.start(t, newRegistry(t))
		unseen, later := stolen, stolen
		unseen.Serial, later.Serial, later.Issued = "60", "61", time.Now()
		if len(ended) != 1 || !b.IsRevoked(&stolen) || !b.IsRevoked(&unseen) || b.IsRevoked(&later) {
			t.Errorf("it has ended %v, and lists %v", ended, b.Certificates())
		}
	})
}
