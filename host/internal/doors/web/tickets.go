package web

import (
	"encoding/json"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/arrival"
)

const ticketParameter = "snakepit_ticket"

// issueTicket answers with an address that needs no header, as EventSource, images and links want it.
func (s *Server) issueTicket(w http.ResponseWriter, r *http.Request) error {
	c, err := s.authenticate(r)
	if err != nil {
		return err
	}
	u, err := s.wantedAddress(r)
	if err != nil {
		return err
	}
	address, err := canonical(u)
	if err != nil {
		return err
	}
	ticket, expires := s.tickets.Seal(r.Context(), c.reference(), address)
	if !c.Expires.IsZero() && c.Expires.Before(expires) {
		expires = c.Expires
	}
	separator := "&"
	if strings.HasSuffix(address, "?") {
		separator = ""
	}
	whole := arrival.Base(r) + address + separator + ticketParameter + "=" + ticket
	return WriteJSON(w, map[string]any{"url": whole, "ticket": ticket, "expires": expires.UTC()})
}

// wantedAddress reads the body of a request for a ticket. Only the path and the query of its URL count.
func (s *Server) wantedAddress(r *http.Request) (*url.URL, error) {
	var wanted struct {
		URL string `json:"url"`
	}
	malformed := Refusal(http.StatusBadRequest, `the body must be JSON like {"url": "/v1/tools/count?to=3"}, of at most %d KiB`, maxHeaders>>10)
	if len(Body(r)) > maxHeaders || json.Unmarshal(Body(r), &wanted) != nil || wanted.URL == "" {
		return nil, malformed
	}
	u, err := (&url.URL{Path: "/"}).Parse(wanted.URL)
	if err != nil {
		return nil, malformed
	}
	u, err = s.withoutPrefix(u, arrival.Of(r.Context()).Prefix)
	if err != nil {
		return nil, err
	}
	u = withPath(u, path.Clean(u.EscapedPath())) // A trailing slash is redirected.
	if !slices.Contains(s.methodsAt(u), http.MethodGet) {
		return nil, Refusal(http.StatusBadRequest, "a ticket is for a GET, and %.200q takes none", u.Path)
	}
	_, u = cutTicket(u)
	return u, nil
}

func (s *Server) byTicket(r *http.Request, ticket string, u *url.URL) (caller, error) {
	if r.Method != http.MethodGet || r.ContentLength != 0 {
		return caller{}, access.Unauthenticated("a ticket is only for a GET without a body")
	}
	for name := range r.Header { // These would lead the ticket's holder to the caller's other sessions and results.
		if strings.HasPrefix(name, "Snakepit-") || name == "Idempotency-Key" || name == "Prefer" || name == "Mcp-Session-Id" {
			return caller{}, access.Unauthenticated("a ticket is only for its address, and doesn't allow the header " + name)
		}
	}
	address, err := canonical(u)
	if err != nil {
		return caller{}, err
	}
	reference, err := s.tickets.Open(r.Context(), ticket, address)
	if err != nil {
		return caller{}, err
	}
	return s.byReference(r.Context(), reference)
}

// cutTicket takes the ticket out of an address, and leaves the rest of the query as it's written.
func cutTicket(u *url.URL) (ticket string, rest *url.URL) {
	if !strings.Contains(u.RawQuery, ticketParameter) {
		return "", u
	}
	var kept []string
	for pair := range strings.SplitSeq(u.RawQuery, "&") {
		if name, value, _ := strings.Cut(pair, "="); name == ticketParameter {
			ticket = value
		} else {
			kept = append(kept, pair)
		}
	}
	without := *u
	without.RawQuery = strings.Join(kept, "&")
	return ticket, &without
}

// canonical writes an address in one way, since browsers and proxies change which characters are escaped.
func canonical(u *url.URL) (string, error) {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return "", Refusal(http.StatusBadRequest, "the query is malformed: %v", err)
	}
	parts := strings.Split(u.EscapedPath(), "/")
	for i, part := range parts {
		plain, _ := url.PathUnescape(part) // It's a part of a path that was parsed.
		parts[i] = url.PathEscape(plain)
	}
	return strings.Join(parts, "/") + "?" + query.Encode(), nil
}
