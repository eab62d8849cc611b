package arrival

import (
	"cmp"
	"net/http"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A host and a sub-path go into headers and documents, so neither may have a character that needs quoting.
var (
	plainHost = regexp.MustCompile(`^([\w.-]{1,253}|\[[0-9a-fA-F:.]{2,45}\])(:\d{1,5})?$`)
	plainPath = regexp.MustCompile(`^/[\w.~@:+=/-]{1,255}$`)
)

// Proxies is what the operator has said about the proxies in front of a host. The zero value trusts none.
type Proxies struct {
	Trusted        []netip.Prefix
	Origin, Prefix string // of the public address; each may be empty
}

// Examine finds out how a request has arrived. Any client may name a sub-path, since that changes
// only the links in its own answer, never its route, and can't lead to another site.
func (p Proxies) Examine(r *http.Request) Arrival {
	a := Arrival{Address: addressOf(r.RemoteAddr), Origin: p.Origin, Prefix: p.Prefix}
	if a.Origin == "" && a.Prefix == "" {
		a.Prefix = prefixOf(r.Header.Get("X-Forwarded-Prefix"))
	}
	if !p.trusts(a.Address) {
		return a
	}
	// Each proxy appends its own client. What stands before the first untrusted hop is that client's claim.
	var outermost hop
	for _, h := range slices.Backward(hopsOf(r.Header)) {
		outermost = h
		a.Address = cmp.Or(h.client, a.Address)
		if !p.trusts(h.client) {
			break
		}
	}
	scheme := cmp.Or(outermost.scheme, firstOf(r.Header, "X-Forwarded-Proto"), schemeOf(r))
	host := cmp.Or(outermost.host, firstOf(r.Header, "X-Forwarded-Host"))
	a.Origin = cmp.Or(a.Origin, originOf(scheme, host))
	return a
}

func (p Proxies) trusts(address netip.Addr) bool {
	return slices.ContainsFunc(p.Trusted, func(network netip.Prefix) bool { return network.Contains(address) })
}

// hop is what one proxy says of the request that it has got.
type hop struct {
	client       netip.Addr // invalid: the proxy doesn't tell
	scheme, host string
}

// hopsOf prefers X-Forwarded-For, because most proxies write that and pass a client's Forwarded on unread.
// It splits at every comma, so that a client's open quote can't swallow what a proxy has appended.
func hopsOf(h http.Header) (hops []hop) {
	if lines := h.Values("X-Forwarded-For"); len(lines) > 0 {
		for client := range strings.SplitSeq(strings.Join(lines, ","), ",") {
			hops = append(hops, hop{client: addressOf(strings.TrimSpace(client))})
		}
		return hops
	}
	for element := range strings.SplitSeq(strings.Join(h.Values("Forwarded"), ","), ",") {
		hops = append(hops, parseHop(element))
	}
	return hops
}

// parseHop reads one element of the header Forwarded (RFC 7239).
func parseHop(element string) (h hop) {
	for pair := range strings.SplitSeq(element, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
		value = strings.Trim(value, `"`)
		switch strings.ToLower(name) {
		case "for":
			h.client = addressOf(value)
		case "proto":
			h.scheme = value
		case "host":
			h.host = value
		}
	}
	return h
}

func firstOf(h http.Header, name string) string {
	first, _, _ := strings.Cut(h.Get(name), ",")
	return strings.TrimSpace(first)
}

// addressOf reads an address with or without a port. It drops a zone, which may be any text.
func addressOf(text string) netip.Addr {
	withPort, err := netip.ParseAddrPort(text)
	address := withPort.Addr()
	if err != nil {
		address, _ = netip.ParseAddr(strings.Trim(text, "[]")) // After an error the address is invalid.
	}
	return address.Unmap().WithZone("")
}

// originOf writes an origin as browsers do. It returns "" if the scheme or the host is wrong.
func originOf(scheme, host string) string {
	if !plainHost.MatchString(host) {
		return ""
	}
	switch strings.ToLower(scheme) {
	case "http":
		return "http://" + strings.TrimSuffix(strings.ToLower(host), ":80")
	case "https":
		return "https://" + strings.TrimSuffix(strings.ToLower(host), ":443")
	}
	return ""
}

// prefixOf returns a sub-path without its trailing slash, or "" if the text isn't a plain path.
func prefixOf(text string) string {
	text = strings.TrimSuffix(text, "/")
	if path.Clean(text) != text || !plainPath.MatchString(text) {
		return ""
	}
	return text
}
