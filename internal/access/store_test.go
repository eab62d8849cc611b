package access_test

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// folder is a running store with its folder.
type folder struct {
	*access.Store

	dir      string
	warnings chan error
}

func newFolder(t *testing.T) folder {
	t.Helper()
	f := folder{dir: t.TempDir(), warnings: make(chan error, 100)}
	f.Store = access.NewStore(f.dir, func(err error) { f.warnings <- err })
	var running sync.WaitGroup
	running.Go(func() { f.Run(t.Context()) })
	t.Cleanup(running.Wait)
	synctest.Wait()
	return f
}

// signIn creates a token, and finds it.
func (f folder) signIn(t *testing.T, token access.Token) (p *access.Principal, secret string) {
	t.Helper()
	secret = create(t, f.dir, token)
	p, err := f.BySecret(t.Context(), secret)
	if err != nil {
		t.Fatal(err)
	}
	return p, secret
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestNewTokenWorksAtOnceAndOnlyWithItsSecret(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		began := time.Now()
		p, secret := f.signIn(t, access.Token{Name: "shop", Role: access.Call})
		if p.Name != "shop" || p.Role != access.Call || time.Since(began) > 100*time.Millisecond {
			t.Errorf("got %+v after %s", p.Token, time.Since(began))
		}
		for _, wrong := range []string{"", "shop", secret[:len(secret)-1], secret + "A", p.Hash} {
			_, err := f.BySecret(t.Context(), wrong)
			wantReason(t, wrong, err, errdefs.Unauthenticated)
		}
	})
}

func TestRevokedTokenIsRefusedWithinASecond(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		p, secret := f.signIn(t, access.Token{Name: "shop", Role: access.Call})
		other, _ := f.signIn(t, access.Token{Name: "other", Role: access.Call})
		if err := access.Revoke(f.dir, "shop"); err != nil {
			t.Fatal(err)
		}
		pass(time.Second)
		wantReason(t, "a login with it", p.Valid(), errdefs.Unauthenticated)
		_, err := f.BySecret(t.Context(), secret)
		wantReason(t, "its secret", err, errdefs.Unauthenticated)
		if err := other.Valid(); err != nil {
			t.Errorf("another token: %v", err)
		}
	})
}

func TestTokenIsRefusedOnceItHasExpired(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		p, secret := f.signIn(t, access.Token{Name: "shop", Role: access.Call, Expires: time.Now().Add(5 * time.Second)})
		pass(time.Until(p.Expires))
		if err := p.Valid(); err != nil {
			t.Errorf("at its last moment: %v", err)
		}
		pass(time.Nanosecond)
		_, err := f.BySecret(t.Context(), secret)
		wantReason(t, "after it", err, errdefs.Unauthenticated)
	})
}

func TestChangedFileEndsTheOldRightsAndGivesTheNew(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		old, secret := f.signIn(t, access.Token{Name: "shop", Role: access.Admin})
		writeFile(t, f.dir, "shop.json", `{"role": "read", "sha256": "`+old.Hash+`"}`)
		pass(time.Second)
		wantReason(t, "the old rights", old.Valid(), errdefs.Unauthenticated)
		if p, err := f.BySecret(t.Context(), secret); err != nil || p.Role != access.Read {
			t.Errorf("got %v, %v", p, err)
		}
	})
}

func TestReadingTheFolderAgainDoesNotResetALimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		p, secret := f.signIn(t, access.Token{Name: "shop", Role: access.Call, MaxRequests: 1})
		if err := p.Enter(); err != nil {
			t.Fatal(err)
		}
		pass(3 * time.Second)
		again, err := f.BySecret(t.Context(), secret)
		if err != nil {
			t.Fatal(err)
		}
		wantReason(t, "a second request", again.Enter(), errdefs.RateLimited)
	})
}

func TestCertificatesAndSecretsDoNotStandForEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		if secret := create(t, f.dir, access.Token{Name: "robot", Role: access.Read, Certificate: true}); secret != "" {
			t.Errorf("a certificate's token has the secret %q", secret)
		}
		shop, _ := f.signIn(t, access.Token{Name: "shop", Role: access.Admin})
		if p, err := f.ByCertificate(t.Context(), "robot"); err != nil || p.Role != access.Read {
			t.Errorf("got %v, %v", p, err)
		}
		for _, name := range []string{"shop", shop.Hash, ""} {
			_, err := f.ByCertificate(t.Context(), name)
			wantReason(t, "the common name "+name, err, errdefs.Unauthenticated)
		}
		for _, secret := range []string{"robot", "certificate robot", ""} {
			_, err := f.BySecret(t.Context(), secret)
			wantReason(t, "the secret "+secret, err, errdefs.Unauthenticated)
		}
	})
}

func TestWrongFileIsReportedOnceAndRefusesOnlyItsOwnToken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		broken, _ := f.signIn(t, access.Token{Name: "broken", Role: access.Call})
		good, _ := f.signIn(t, access.Token{Name: "good", Role: access.Call})
		writeFile(t, f.dir, "broken.json", "{")
		pass(5 * time.Second)
		if len(f.warnings) != 1 || good.Valid() != nil || broken.Valid() == nil {
			t.Errorf("%d warnings; good: %v; broken: %v", len(f.warnings), good.Valid(), broken.Valid())
		}
	})
}

func TestCallersWhoComeTogetherEachGetTheirOwnPrincipal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		var callers sync.WaitGroup
		for i := range 8 {
			name := "caller" + strconv.Itoa(i)
			secret := create(t, f.dir, access.Token{Name: name, Role: access.Call})
			callers.Go(func() {
				for range 5 {
					if p, err := f.BySecret(t.Context(), secret); err != nil || p.Name != name {
						t.Errorf("%s got %v, %v", name, p, err)
					}
					_, err := f.BySecret(t.Context(), name)
					wantReason(t, "an unknown secret", err, errdefs.Unauthenticated)
				}
			})
		}
		callers.Wait()
	})
}

func TestLookUpInAStoreThatDoesNotRunEndsWithItsContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := access.NewStore(t.TempDir(), nil).BySecret(ctx, "unknown")
	wantReason(t, "the look-up", err, errdefs.Unauthenticated)
}
