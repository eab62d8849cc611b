package edge

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/testissuer"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type claims = testissuer.Claims

func configOf(issuer *testissuer.Issuer) JWTConfig {
	return JWTConfig{Issuer: issuer.URL, Audiences: []string{testissuer.Audience}, RoleClaims: []string{"roles"}, MaxRequests: 1}
}

func running(t *testing.T, v *Verifier) *Verifier {
	t.Helper()
	var run sync.WaitGroup
	run.Go(func() { v.Run(t.Context(), func(error) {}) })
	t.Cleanup(run.Wait)
	return v
}

func accepted(t *testing.T, v *Verifier, jwt string) *access.Principal {
	t.Helper()
	p, err := v.Verify(t.Context(), jwt)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestAWrongJWTIsRefusedWithItsFault(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	v := running(t, NewVerifier(configOf(issuer)))
	good, other := strings.Split(issuer.JWT("a", nil), "."), strings.Split(issuer.JWT("b", nil), ".")
	signedBy := func(alg string) string {
		return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"`+alg+`"}`)) + "." + good[1] + "."
	}
	for jwt, want := range map[string]string{
		issuer.JWT("a", claims{"exp": time.Now().Unix() - 1}):   "expired",
		issuer.JWT("a", claims{"exp": nil, "EXP": 4e9}):         "no expiry",
		issuer.JWT("a", claims{"exp": "soon"}):                  "malformed claims: exp has a type",
		issuer.JWT("a", claims{"nbf": time.Now().Unix() + 600}): "valid before",
		issuer.JWT("a", claims{"aud": []string{"other"}}):       "another audience",
		issuer.JWT("a", claims{"aud": nil}):                     "another audience",
		issuer.JWT("a", claims{"iss": issuer.URL + "/"}):        "from the issuer",
		issuer.JWT("", nil):                                     "no subject",
		signedBy("none"):                                        "isn't signed",
		signedBy("HS256") + good[2]:                             "isn't signed",
		good[0] + "." + other[1] + "." + good[2]:                "wrong signature",
	} {
		_, err := v.Verify(t.Context(), jwt)
		if errdefs.ReasonOf(err) != errdefs.Unauthenticated || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestAudienceIsReadFromTheNamedClaimsAlone(t *testing.T) {
	t.Parallel()
	const ours = `"` + testissuer.Audience + `"`
	v := NewVerifier(JWTConfig{Issuer: "i", Audiences: []string{testissuer.Audience}, AudienceClaims: []string{"client_id", "app.ids"}})
	for members, want := range map[string]string{
		`"client_id": ` + ours:                       "<nil>",
		`"aud": "account", "client_id": ` + ours:     "<nil>",
		`"app": {"ids": ["other", ` + ours + `]}`:    "<nil>",
		`"client_id": "other", "aud": ` + ours:       `another audience, "other"`,
		`"client_id": "other ` + ours[1:]:            "another audience",
		`"Client_ID": ` + ours:                       "jwt_audience_claim",
		`"client_id": "other", "client_id": ` + ours: "malformed",
	} {
		if _, err := v.checkClaims([]byte(`{"iss": "i", "sub": "a", "exp": 4e9, ` + members + `}`)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", members, err, want)
		}
	}
}

func TestKeysComeFromTheirURLWithoutDiscovery(t *testing.T) {
	t.Parallel()
	issuer, silent := testissuer.Start(t), testissuer.Start(t)
	silent.Away.Store(true)
	cfg := configOf(silent)
	cfg.KeysURL = issuer.URL + "/keys"
	v := running(t, NewVerifier(cfg))
	accepted(t, v, issuer.JWT("a", claims{"iss": silent.URL}))
	next := NewVerifier(configOf(silent))
	next.Restore(v.Published())
	if len(next.Published().Keys) > 0 {
		t.Error("the next process takes keys from a source that it doesn't have")
	}
}

func TestKeysFollowTheirFileAndOutlastABrokenOne(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	oldJWT, unused, oldKeys := issuer.JWT("a", nil), issuer.JWT("b", nil), issuer.JWKS()
	issuer.Rotate()
	newJWT := issuer.JWT("a", nil)
	cfg := configOf(issuer)
	cfg.KeysFile = filepath.Join(t.TempDir(), "jwks.json")
	synctest.Test(t, func(t *testing.T) {
		write := func(text []byte) {
			if err := os.WriteFile(cfg.KeysFile, text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write(oldKeys)
		v := running(t, NewVerifier(cfg))
		old := accepted(t, v, oldJWT)
		if _, err := v.Verify(t.Context(), newJWT); errdefs.ReasonOf(err) != errdefs.Unauthenticated {
			t.Errorf("a key that only the issuer has: %v", err)
		}
		write(oldKeys[:9])
		time.Sleep(2*refreshEvery + time.Millisecond) // A refresh of the same instant would count as one after the next write.
		accepted(t, v, unused)
		write(issuer.JWKS())
		accepted(t, v, newJWT)
		if old.Valid() == nil {
			t.Error("the withdrawn key still counts")
		}
	})
}

func TestRolesAreReadAsIssuersWriteThem(t *testing.T) {
	t.Parallel()
	v := NewVerifier(JWTConfig{
		RoleClaims: []string{"roles", "scp", "realm_access.roles", "resource_access.my.app.roles", "https://example.com/roles"},
		Roles:      map[string]string{"Tools.Call": "call", "viewer": "read", "ops": "operate"},
	})
	for payload, want := range map[string]string{
		`{"roles": ["viewer", 1, "Tools.Call"]}`:                          "[call read]",
		`{"scp": "openid Tools.Call"}`:                                    "[call]",
		`{"realm_access": {"roles": ["viewer", "ops"]}}`:                  "[operate read]",
		`{"resource_access": {"my.app": {"roles": ["ops"]}}}`:             "[operate]",
		`{"https://example.com/roles": "ops"}`:                            "[operate]",
		`{"roles": "former ops", "scp": "admin call", "realm_access": 1}`: "[]",
	} {
		if got, _ := v.rolesOf([]byte(payload)); fmt.Sprint(got) != want {
			t.Errorf("%s: %v", payload, got)
		}
	}
}

func TestSubjectsShareNothingButOneSubjectsJWTsShareTheirLimits(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	cfg := configOf(issuer)
	cfg.Roles = map[string]string{"call": "admin"}
	v, long := running(t, NewVerifier(cfg)), strings.Repeat("x", 999)
	owners := map[string]bool{"shop": true}
	for _, sub := range []any{"shop", "a/b", "a%2Fb", "a b", "a+b", "a\n", long, long + "y", json.RawMessage(`"\ud800"`), json.RawMessage(`"\ud801"`)} {
		first, second := accepted(t, v, issuer.JWT("", claims{"sub": sub})), accepted(t, v, issuer.JWT("", claims{"sub": sub}))
		owner, id, _ := strings.Cut(first.Own("cart"), "/")
		if owners[owner] || id != "cart" || len(owner) > 80 || second.Name != owner {
			t.Errorf("%q owns %q", sub, first.Own("cart"))
		}
		owners[owner] = true
		if first.Enter() != nil || second.Enter() == nil {
			t.Errorf("%q hasn't exactly one request", sub)
		}
	}
}

func TestKeysFollowTheIssuerAndOutlastItsAbsence(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	v := running(t, NewVerifier(configOf(issuer)))
	old := accepted(t, v, issuer.JWT("a", nil))
	unused := issuer.JWT("b", nil)
	issuer.Away.Store(true)
	issuer.Rotate()
	if _, err := v.Verify(t.Context(), issuer.JWT("a", nil)); errdefs.ReasonOf(err) != errdefs.HostUnreachable {
		t.Errorf("a new key while the issuer is away: %v", err)
	}
	accepted(t, v, unused)
	issuer.Away.Store(false)
	accepted(t, v, issuer.JWT("a", nil))
	if _, err := v.Verify(t.Context(), unused); err == nil || old.Valid() == nil {
		t.Error("the withdrawn key still counts")
	}
}

func TestASilentIssuerCostsBoundedTimeAndFewFetches(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	jwt := issuer.JWT("a", nil)
	synctest.Test(t, func(t *testing.T) {
		var fetches, waited atomic.Int64
		v := NewVerifier(configOf(issuer))
		v.fetchKeys = func(ctx context.Context, _ JWTConfig) ([]json.RawMessage, error) {
			fetches.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
		running(t, v)
		began := time.Now()
		var callers sync.WaitGroup
		for range 2 * maxWaiting {
			callers.Go(func() {
				if _, err := v.Verify(t.Context(), jwt); errdefs.ReasonOf(err) != errdefs.HostUnreachable {
					t.Error(err)
				}
				if time.Since(began) > 0 {
					waited.Add(1)
				}
			})
		}
		callers.Wait()
		if time.Since(began) > fetchTimeout || fetches.Load() != 1 || waited.Load() > maxWaiting {
			t.Errorf("%s, %d fetches, %d have waited", time.Since(began), fetches.Load(), waited.Load())
		}
	})
}
