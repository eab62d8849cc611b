// Package arrival says where an HTTP request comes from, and under which address its client knows
// the host. Both differ from what the connection shows if a proxy stands in front.
package arrival

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
)

// Arrival is what the listener has found out about a request.
type Arrival struct {
	Address netip.Addr // the caller's
	Origin  string     // the public scheme and host, as in https://example.com; empty: unknown
	Prefix  string     // the public sub-path, as in /tools; empty: none
}

type key struct{}

// With returns a context that carries an arrival.
func With(ctx context.Context, a Arrival) context.Context { return context.WithValue(ctx, key{}, a) }

// Of returns what [With] has stored, or the zero Arrival.
func Of(ctx context.Context) Arrival {
	a, _ := ctx.Value(key{}).(Arrival)
	return a
}

// Address returns the caller's IP address. It's empty unless the request came by the HTTP listener.
func Address(ctx context.Context) string {
	if address := Of(ctx).Address; address.IsValid() {
		return address.String()
	}
	return ""
}

// Base returns what belongs in front of a route's path, without a trailing slash. That is the public
// address with its sub-path, or only the sub-path, or "" if neither is known.
func Base(r *http.Request) string {
	a := Of(r.Context())
	return a.Origin + a.Prefix
}

// AbsoluteBase is [Base], but takes the request's own scheme and host if no public address is known.
func AbsoluteBase(r *http.Request) string {
	a := Of(r.Context())
	if a.Origin == "" {
		return schemeOf(r) + "://" + r.Host + a.Prefix
	}
	return a.Origin + a.Prefix
}

// IsForwarded reports whether a request has any header that proxies add.
func IsForwarded(r *http.Request) bool {
	for name := range r.Header {
		if name == "Forwarded" || name == "X-Real-Ip" || strings.HasPrefix(name, "X-Forwarded-") {
			return true
		}
	}
	return false
}

func schemeOf(r *http.Request) string {
	if r.TLS != nil {
		return "https"
	}
	return "http"
}
