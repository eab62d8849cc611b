package web

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/rs/cors"

	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// preflightSeconds is how long a browser may remember what it's allowed to send.
const preflightSeconds = 600

// newCORS returns nil if no origin is named. It allows no credentials: a page sends a token or a ticket.
func newCORS(origins []string) *cors.Cors {
	if len(origins) == 0 {
		return nil
	}
	return cors.New(cors.Options{
		AllowedOrigins: origins, AllowedHeaders: []string{"*"}, AllowPrivateNetwork: true, MaxAge: preflightSeconds,
		AllowedMethods: []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete},
		ExposedHeaders: []string{
			"Location", "Content-Location", "Content-Disposition", "Retry-After", "Preference-Applied", "WWW-Authenticate", "ETag", "Allow",
			"Mcp-Session-Id", "Mcp-Protocol-Version", "*",
		},
	})
}

// checkOrigin keeps web sites out, but for the named ones. Under TLS a browser has checked the name
// against the certificate. With Config.Plain any name will do: a site that points its own name here
// has no token and no cookie.
func (s *Server) checkOrigin(r *http.Request) error {
	if s.cfg.isLocal() && !s.isOwnName(r.Host) {
		return errdefs.New(errdefs.PermissionDenied, "the header Host must be localhost, a loopback address, or a name in the knob http_hosts or http_public_url")
	}
	if !isCrossOrigin(r) || (s.cors != nil && s.cors.OriginAllowed(r)) {
		return nil
	}
	e := errdefs.New(errdefs.PermissionDenied, "pages of other origins can't use this host, unless the knob http_cors_origins names them; this page is from %.200q", r.Header.Get("Origin"))
	e.Hint = "for the host's own page behind a proxy, set http_public_url, or let the proxy pass the header Host on unchanged"
	return e
}

// isOwnName reports whether the header Host names loopback, the public address, or a name in Config.Hosts.
func (s *Server) isOwnName(host string) bool {
	if isLoopback(host) {
		return true
	}
	_, public, isSet := strings.Cut(s.cfg.Edge.Proxies.Origin, "://")
	isSame := func(name string) bool { return strings.EqualFold(name, hostOf(host)) }
	return (isSet && isSame(hostOf(public))) || slices.ContainsFunc(s.cfg.Hosts, isSame)
}

// isCrossOrigin reports whether the header Origin names another origin. A proxy may rewrite the
// header Host, so the browser's own verdict counts too, which no page can set.
func isCrossOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return origin != "" && !isOwnOrigin(r, origin) && r.Header.Get("Sec-Fetch-Site") != "same-origin"
}

func isOwnOrigin(r *http.Request, origin string) bool {
	_, host, _ := strings.Cut(origin, "://")
	return strings.EqualFold(host, r.Host) || strings.EqualFold(origin, arrival.Of(r.Context()).Origin)
}

// isFromOtherPage is isCrossOrigin, but also finds links, images and frames, which send no Origin.
func isFromOtherPage(r *http.Request) bool {
	if isCrossOrigin(r) {
		return true
	}
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" {
		return site != "same-origin" && site != "none"
	}
	page, err := url.Parse(r.Referer())
	return err == nil && page.Host != "" && !isOwnOrigin(r, page.Scheme+"://"+page.Host)
}
