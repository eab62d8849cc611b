package web

import (
	"context"
	"net/http"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/edge"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/identity"
)

// consoleName is the name of a browser that has signed in with a code.
const consoleName = identity.Console

// caller is who has sent a request.
type caller struct {
	*access.Principal

	jwt string // empty: the principal is a token's, or the console's
}

func newConsole() caller {
	return caller{Principal: access.NewPrincipal(access.Token{Name: consoleName, Role: access.Operate})}
}

// authenticate finds who sends a request: by its token, its ticket, a browser's login or its certificate.
func (s *Server) authenticate(r *http.Request) (caller, error) {
	if secret, found := bearerOf(r); found {
		return s.bySecret(r.Context(), secret)
	}
	if ticket, address := cutTicket(r.URL); ticket != "" {
		return s.byTicket(r, ticket, address)
	}
	if isFromOtherPage(r) { // A browser adds cookies and certificates to the requests of any page.
		return caller{}, access.Unauthenticated("the request comes from a page of another origin, and has no token or ticket")
	}
	if c := s.logins.find(s.loginOf(r)); c.Principal != nil {
		return c, c.Valid()
	}
	if name, found := certificateOf(r); found {
		p, err := s.tokens.ByCertificate(r.Context(), name)
		return caller{Principal: p}, err
	}
	return caller{}, access.Unauthenticated("the request has no token")
}

func bearerOf(r *http.Request) (secret string, found bool) {
	scheme, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(secret), strings.EqualFold(scheme, "Bearer")
}

// certificateOf returns the common name of a client's verified certificate.
func certificateOf(r *http.Request) (name string, found bool) {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return "", false
	}
	return r.TLS.VerifiedChains[0][0].Subject.CommonName, true
}

func (s *Server) bySecret(ctx context.Context, secret string) (caller, error) {
	if s.jwts != nil && edge.IsJWT(secret) {
		p, err := s.jwts.Verify(ctx, secret)
		return caller{Principal: p, jwt: secret}, err
	}
	p, err := s.tokens.BySecret(ctx, secret)
	if p == nil && edge.IsJWT(secret) {
		err = access.Unauthenticated("this host doesn't know the token, and takes no JWTs without the knob jwt_issuer")
	}
	return caller{Principal: p}, err
}

// reference is a text by which byReference finds the caller again, also in another process. It must
// never be taken from a client, or shown to one.
func (c caller) reference() string {
	switch {
	case c.jwt != "":
		return "jwt " + c.jwt
	case c.Certificate:
		return "certificate " + c.Name
	case c.Name == consoleName:
		return "console"
	}
	return "token " + c.Hash
}

// byReference fails if the caller's token isn't valid any more.
func (s *Server) byReference(ctx context.Context, reference string) (c caller, err error) {
	switch kind, value, _ := strings.Cut(reference, " "); kind {
	case "jwt":
		return s.bySecret(ctx, value)
	case "console":
		return newConsole(), nil
	case "certificate":
		c.Principal, err = s.tokens.ByCertificate(ctx, value)
	default:
		c.Principal, err = s.tokens.ByHash(ctx, value)
	}
	return c, err
}
