// Package testissuer is an issuer of JWTs on loopback, for our own tests. It has OpenID Connect
// Discovery, a JWKS, and OAuth's authorization code flow with PKCE and dynamic registration.
package testissuer

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Audience is the audience of JWTs that are given no other.
const Audience = "snakepit-tests"

// Claims are the members of a JWT.
type Claims = map[string]any

// Issuer is a running issuer. It's safe for concurrent use.
type Issuer struct {
	URL  string
	Away atomic.Bool // while it's set, every request gets 503

	tb     testing.TB
	key    atomic.Pointer[jose.JSONWebKey]
	grants sync.Map // from a code to the url.Values of its authorization request
}

// Start starts an issuer, which ends with the test.
func Start(tb testing.TB) *Issuer {
	tb.Helper()
	i := &Issuer{tb: tb}
	i.Rotate()
	server := httptest.NewUnstartedServer(http.HandlerFunc(i.serve))
	i.URL = "http://" + server.Listener.Addr().String()
	server.Start()
	tb.Cleanup(server.Close)
	return i
}

// Knobs returns the settings with which a host accepts the issuer's JWTs.
func (i *Issuer) Knobs() []string { return []string{"jwt_issuer=" + i.URL, "jwt_audience=" + Audience} }

// Rotate makes a new key, and withdraws the old key.
func (i *Issuer) Rotate() {
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	i.check(err)
	i.key.Store(&jose.JSONWebKey{Key: private, KeyID: rand.Text(), Algorithm: string(jose.RS256), Use: "sig"})
}

// JWT signs a JWT with the role call that is valid for an hour. changes replace its claims, and a nil removes one.
func (i *Issuer) JWT(subject string, changes Claims) string {
	claims := Claims{"iss": i.URL, "aud": Audience, "sub": subject, "exp": time.Now().Add(time.Hour).Unix(), "roles": []string{"call"}, "jti": rand.Text()}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: i.key.Load()}, nil)
	i.check(err)
	text, err := jwt.Signed(signer).Claims(claims).Serialize()
	i.check(err)
	return text
}

// JWKS returns the public key as a file has it.
func (i *Issuer) JWKS() []byte {
	text, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{i.key.Load().Public()}})
	i.check(err)
	return text
}

func (i *Issuer) serve(w http.ResponseWriter, r *http.Request) {
	if i.Away.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	switch r.URL.Path {
	case "/.well-known/openid-configuration":
		answer(w, http.StatusOK, Claims{
			"issuer": i.URL, "jwks_uri": i.URL + "/keys", "authorization_endpoint": i.URL + "/authorize", "token_endpoint": i.URL + "/token",
			"registration_endpoint": i.URL + "/register", "response_types_supported": []string{"code"}, "code_challenge_methods_supported": []string{"S256"},
			"subject_types_supported": []string{"public"}, "id_token_signing_alg_values_supported": []string{"RS256"},
		})
	case "/keys":
		answer(w, http.StatusOK, Claims{"keys": []any{Claims{"kty": "unknown"}, i.key.Load().Public()}})
	case "/register":
		register(w, r)
	case "/authorize":
		i.authorize(w, r)
	case "/token":
		i.redeem(w, r)
	default:
		http.NotFound(w, r)
	}
}

func (i *Issuer) check(err error) {
	if err != nil {
		i.tb.Fatal(err)
	}
}

func answer(w http.ResponseWriter, status int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(value) // The client may have left.
}
