package edge

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	josejson "github.com/go-jose/go-jose/v4/json"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// clockSkew is how far the issuer's clock may be ahead of this machine's.
const clockSkew = time.Minute

// checkClaims reads the registered claims. The decoder of go-jose minds the case of names, and refuses
// a name that occurs twice.
func (v *Verifier) checkClaims(payload []byte) (c jwt.Claims, err error) {
	if !utf8.Valid(payload) || josejson.Unmarshal(payload, &c) != nil {
		return c, v.refusal("has malformed claims%s", misfitAmong(payload))
	}
	var audiences jwt.Audience
	for _, claim := range v.cfg.AudienceClaims {
		audiences = append(audiences, valuesOf(claim, claimAt(payload, claim))...)
	}
	switch {
	case c.Issuer != v.cfg.Issuer:
		return c, v.refusal("is from the issuer %.200q", c.Issuer)
	case len(audiences) == 0:
		return c, v.refusal(`is for another audience, "": it names none in %s, where the host looks by its knob jwt_audience_claim`, strings.Join(v.cfg.AudienceClaims, " or "))
	case !slices.ContainsFunc(v.cfg.Audiences, audiences.Contains):
		return c, v.refusal("is for another audience, %.200q", strings.Join(audiences, " "))
	case c.Expiry == nil:
		return c, v.refusal("has no expiry (exp)")
	case time.Now().After(c.Expiry.Time()):
		return c, v.refusal("expired at %s", c.Expiry.Time().UTC().Format(time.RFC3339))
	case c.Expiry.Time().Year() > 9999:
		return c, v.refusal("has an expiry (exp) that isn't in seconds")
	case time.Until(c.NotBefore.Time()) > clockSkew:
		return c, v.refusal("isn't valid before %s", c.NotBefore.Time().UTC().Format(time.RFC3339))
	case c.Subject == "":
		return c, v.refusal("has no subject (sub)")
	}
	return c, nil
}

// misfitAmong names the first registered claim that has another type than RFC 7519 gives it, or is empty.
func misfitAmong(payload []byte) string {
	for _, name := range []string{"iss", "sub", "aud", "exp", "nbf", "iat", "jti"} {
		value := claimAt(payload, name)
		if value != nil && josejson.Unmarshal(fmt.Appendf(nil, "{%q:%s}", name, value), new(jwt.Claims)) != nil {
			return ": " + name + " has a type that RFC 7519 doesn't allow"
		}
	}
	return ""
}

// OwnerOf returns the name of the principal that a JWT's caller has had.
func OwnerOf(c identity.Caller) string {
	return ownerOf(jwt.Claims{Subject: c.Name, Issuer: c.Issuer}, c.Claims)
}

// IsOwner reports whether a name has the form of a JWT's principal.
func IsOwner(name string) bool { return strings.HasPrefix(name, "jwt:") }

// ownerOf returns the name that the host puts in front of a subject's sessions and ids. It has a colon,
// which no token's name has, and no slash, which ends the name there. Two subjects never get the same name.
func ownerOf(c jwt.Claims, payload []byte) string {
	name := url.QueryEscape(c.Subject)
	switch {
	case strings.ContainsRune(c.Subject, utf8.RuneError): // JSON's lone surrogates all decode to this rune.
		name = fmt.Sprintf("raw:%.16x", sha256.Sum256(claimAt(payload, "sub")))
	case len(name) > names.MaxName:
		name = fmt.Sprintf("sha256:%.16x", sha256.Sum256([]byte(c.Subject)))
	}
	return fmt.Sprintf("jwt:%.4x:%s", sha256.Sum256([]byte(c.Issuer)), name)
}

// rolesOf returns the roles that the claims give, the widest first. It fails if there is none.
func (v *Verifier) rolesOf(payload []byte) ([]access.Role, error) {
	given := map[string]bool{v.cfg.DefaultRole: true}
	for _, claim := range v.cfg.RoleClaims {
		for _, value := range valuesOf(claim, claimAt(payload, claim)) {
			given[v.cfg.Roles[value]] = true
		}
	}
	all := []access.Role{access.Admin, access.Operate, access.Call, access.Read}
	roles := slices.DeleteFunc(all, func(role access.Role) bool { return !given[string(role)] })
	if len(roles) == 0 {
		e := errdefs.New(errdefs.PermissionDenied, "the JWT is valid, but nothing in its claim %s gives it a role", strings.Join(v.cfg.RoleClaims, " or "))
		e.Hint = "the host's knobs jwt_role_claim and jwt_roles map claims to roles, and jwt_default_role gives every JWT a role"
		return nil, e
	}
	return roles, nil
}

// claimAt follows a path with dots. A name may have dots itself, as Auth0's https://example.com/roles does.
func claimAt(object json.RawMessage, path string) json.RawMessage {
	var members map[string]json.RawMessage
	if json.Unmarshal(object, &members) != nil {
		return nil
	}
	if value, found := members[path]; found {
		return value
	}
	for i, c := range path {
		if c != '.' {
			continue
		}
		if value := claimAt(members[path[:i]], path[i+1:]); value != nil {
			return value
		}
	}
	return nil
}

// valuesOf reads a list or one text. Only scopes are split at spaces, so that a
// group "former admin" doesn't count as "admin".
func valuesOf(claim string, text json.RawMessage) (values []string) {
	var value any
	_ = json.Unmarshal(text, &value) // A missing claim has no values.
	switch value := value.(type) {
	case string:
		if claim == "scope" || claim == "scp" {
			return strings.Split(value, " ")
		}
		return []string{value}
	case []any:
		for _, item := range value {
			if name, isText := item.(string); isText {
				values = append(values, name)
			}
		}
	}
	return values
}
