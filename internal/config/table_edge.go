package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

func proxyKnobs() []Knob {
	const layer = "http"
	return []Knob{
		{
			Name: "http_public_url", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkPublicURL,
			Text: "The address by which clients reach `http_listen` through a proxy, such as `https://example.com/tools`, or only its sub-path. If it's empty, the proxy's headers say that.",
			slot: in(func(s *Settings) *string { return &s.HTTPPublicURL }),
		},
		{
			Name: "http_trusted_proxies", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkWith(arrival.ParseNetworks),
			Text: "The IP addresses and networks of the proxies whose headers X-Forwarded-For or Forwarded name the caller. If it's empty, the caller's address is that of the connection.",
			slot: in(func(s *Settings) *[]string { return &s.HTTPTrustedProxies }),
		},
		{
			Name: "http_cors_origins", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkWith(arrival.ParseOrigins),
			Text: "The origins whose pages may use the host with a token or a ticket, such as `https://app.example.com`, `https://*.example.com` or `*`.",
			slot: in(func(s *Settings) *[]string { return &s.HTTPCORSOrigins }),
		},
		{
			Name: "http_address_rate", Kind: Number, Default: "0", Min: "0", Max: "1000000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many requests one IP address may make per second, with or without a token. With 0, there is no limit.",
			slot: in(func(s *Settings) *float64 { return &s.HTTPAddressRate }),
		},
		{
			Name: "http_address_max_requests", Kind: Int, Default: "0", Min: "0", Max: "1000000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many requests one IP address may have at once. With 0, there is no limit.",
			slot: in(func(s *Settings) *int { return &s.HTTPAddressMaxRequests }),
		},
	}
}

func jwtKnobs() []Knob {
	const layer = "http"
	return []Knob{
		{
			Name: "jwt_issuer", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkIssuer,
			Text: "The URL of the issuer whose JWTs `http_listen` accepts, exactly as their claim iss has it. If it's empty, no JWT is accepted. It needs HTTPS, except on loopback. For a private authority, set the variable SSL_CERT_FILE.",
			slot: in(func(s *Settings) *string { return &s.JWTIssuer }),
		},
		{
			Name: "jwt_audience", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The audiences of which a JWT must name one. If it's empty, they are `http_public_url`, and that address with /mcp.",
			slot: in(func(s *Settings) *[]string { return &s.JWTAudience }),
		},
		{
			Name: "jwt_audience_claim", Kind: Texts, Default: defaults.JWTAudienceClaim, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The claims of which one must have a value of `jwt_audience`. The access tokens of Amazon Cognito need `client_id`.",
			slot: in(func(s *Settings) *[]string { return &s.JWTAudienceClaim }),
		},
		{
			Name: "jwt_keys", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, home: userfile.Expand, check: checkKeys,
			Text: "The URL or the file of the issuer's public keys, as a JWKS. The host reads it again every minute, and for a JWT with an unknown key. If it's empty, the host asks `jwt_issuer` where its keys are.",
			slot: in(func(s *Settings) *string { return &s.JWTKeys }),
		},
		{
			Name: "jwt_role_claim", Kind: Texts, Default: "roles", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The claims whose values give a JWT its role. Dots lead into objects, as in `realm_access.roles`. The claims scope and scp are split at spaces.",
			slot: in(func(s *Settings) *[]string { return &s.JWTRoleClaim }),
		},
		{
			Name: "jwt_roles", Kind: TextMap, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkRoles,
			Text: "For each value of `jwt_role_claim`, the role that it gives: read, call, operate or admin. If it's empty, the values read and call give those roles.",
			slot: in(func(s *Settings) *map[string]string { return &s.JWTRoles }),
		},
		{
			Name: "jwt_default_role", Kind: Choice, Default: "none", Choices: []string{"none", "read", "call"}, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The role that every valid JWT has, beside those of its claims.",
			slot: in(func(s *Settings) *string { return &s.JWTDefaultRole }),
		},
		{
			Name: "jwt_scopes", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "The scopes that OAuth clients, such as those of MCP, are told to ask the issuer for. The host checks only a JWT's role.",
			slot: in(func(s *Settings) *[]string { return &s.JWTScopes }),
		},
	}
}

func subjectKnobs() []Knob {
	const layer = "http"
	return []Knob{
		{
			Name: "jwt_rate", Kind: Number, Default: "0", Min: "0", Max: "1000000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many requests one subject may make per second, with all its JWTs. With 0, there is no limit.",
			slot: in(func(s *Settings) *float64 { return &s.JWTRate }),
		},
		{
			Name: "jwt_max_requests", Kind: Int, Default: "256", Min: "1", Max: "1000000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many requests one subject may have at once, with all its JWTs.",
			slot: in(func(s *Settings) *int { return &s.JWTMaxRequests }),
		},
		{
			Name: "jwt_max_body", Kind: Bytes, Default: "16MiB", Min: "1KiB", Max: "1024GiB", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How large the body of a request with a JWT may be.",
			slot: in(func(s *Settings) *int64 { return &s.JWTMaxBody }),
		},
	}
}

// checkWith turns the parser of a list into a knob's check.
func checkWith[T any](parse func([]string) (T, error)) func(any) error {
	return func(v any) error {
		texts, _ := v.([]string)
		_, err := parse(texts)
		return err
	}
}

func checkPublicURL(v any) error {
	text, _ := v.(string)
	_, _, err := arrival.ParsePublic(text)
	return err
}

func checkIssuer(v any) error {
	if text, _ := v.(string); text != "" {
		return arrival.CheckSecure(text)
	}
	return nil
}

func checkKeys(v any) error {
	if text, _ := v.(string); strings.Contains(text, "://") {
		return arrival.CheckSecure(text)
	}
	return nil
}

func checkRoles(v any) error {
	roles, _ := v.(map[string]string)
	for value, role := range roles {
		if !slices.Contains([]string{"read", "call", "operate", "admin"}, role) {
			return fmt.Errorf("the claim's value %q must be mapped to read, call, operate or admin", clip(value))
		}
	}
	return nil
}

// judgeJWT checks the knobs of JWTs against each other.
func (r *rules) judgeJWT(d *draft) {
	s := &d.values
	if s.JWTIssuer != "" && len(s.JWTAudience) == 0 && !strings.Contains(s.HTTPPublicURL, "://") {
		r.reader.fault(d.origins["jwt_issuer"], "jwt_issuer", "it needs jwt_audience or http_public_url, or the JWTs of the issuer's other services would be valid here")
	}
	for _, k := range slices.Concat(jwtKnobs(), subjectKnobs()) {
		if s.JWTIssuer == "" && k.Name != "jwt_issuer" && d.isSet(k.Name) {
			r.warn(d, k.Name, k.Name, "it means nothing without jwt_issuer")
		}
	}
}
