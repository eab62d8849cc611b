package web

import (
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/conceal"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxPublicBody is the size of a request without a token.
	maxPublicBody = 4 << 10
	// maxLoggedRefusals is how many refusals a second get a line in the log.
	maxLoggedRefusals = 20
	maxLoggedText     = 256
)

// Routes lists the routes that the server answers itself.
func (s *Server) Routes() []Route {
	return append(s.oauthRoutes(), []Route{
		{Pattern: "POST /login", Role: Public, Serve: s.login},
		{Pattern: "POST /logout", Role: access.Any, Serve: s.logout},
		{Pattern: "POST /v1/tickets", Role: access.Any, Serve: s.issueTicket},
		{Pattern: "GET /v1/whoami", Role: access.Any, Serve: whoami},
	}...)
}

func whoami(w http.ResponseWriter, r *http.Request) error {
	p := access.Of(r.Context())
	t := p.Token
	t.Hash = ""
	return WriteJSON(w, struct {
		access.Token

		Prefix string `json:"prefix,omitempty"`
	}{t, p.Prefix()})
}

// guard returns the handler that checks each request before its route gets it.
func (s *Server) guard(routes []Route) http.Handler {
	s.mux = http.NewServeMux()
	unknown := Route{Pattern: "/", Role: access.Any, Streams: true, Serve: s.noRoute}
	for _, route := range slices.Concat(routes, s.Routes(), []Route{unknown}) {
		s.mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) { refuse(w, r, s.serve(route, w, r)) })
	}
	var dispatch http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.turnAway(w, r, s.dispatch(w, r)) })
	if s.cors != nil {
		dispatch = s.cors.Handler(dispatch)
	}
	receive := lingering(s.receiving(dispatch))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		paced := &pacedWriter{ResponseWriter: w, control: http.NewResponseController(w)}
		defer paced.allow(writeTimeout) // for what net/http writes at the end
		receive.ServeHTTP(paced, r)
	})
}

// receiving relays a request after an upgrade. Otherwise it checks the request's origin before next gets it.
func (s *Server) receiving(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		restoreRelayed(r)
		if s.cfg.Edge.Port.HasLeft() {
			s.relay(w, r)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		r = r.WithContext(arrival.With(r.Context(), s.cfg.Edge.Proxies.Examine(r)))
		if err := s.checkOrigin(r); err != nil {
			s.turnAway(w, r, err)
			return
		}
		if r.Method == http.MethodOptions { // The answer to a preflight reads no body.
			hurryBody(w, r)
		}
		next.ServeHTTP(w, r)
	})
}

// dispatch checks a request's path and the limits of its address, and finds its route.
func (s *Server) dispatch(w http.ResponseWriter, r *http.Request) error {
	if s.addresses != nil {
		sender := senderOf(arrival.Of(r.Context()).Address)
		if err := s.addresses.Enter(sender); err != nil {
			return err
		}
		defer s.addresses.Leave(sender)
	}
	// Only the operator's sub-path counts. With a header's, a client could pass a proxy's rules for paths.
	u, err := s.withoutPrefix(r.URL, s.cfg.Edge.Proxies.Prefix)
	if err != nil {
		return err
	}
	r.URL = u
	if location := s.redirectOf(u); location != "" {
		hurryBody(w, r)
		w.Header().Set("Location", location)
		w.Header().Set("Content-Length", "0")
		w.WriteHeader(http.StatusTemporaryRedirect)
		return nil
	}
	s.mux.ServeHTTP(w, r)
	return nil
}

// senderOf names what shares the limits of an address. One machine can use a whole /64 of IPv6.
func senderOf(address netip.Addr) string {
	if address.Is6() {
		return "the network " + netip.PrefixFrom(address, 64).Masked().String()
	}
	return "the address " + address.String()
}

// serve checks a request's token, role and limits, reads its body, and passes it to its route.
func (s *Server) serve(route Route, w http.ResponseWriter, r *http.Request) error {
	if s.isOpen(route, r) {
		if err := readBody(w, r, s.publicBodyLimit()); err != nil {
			return err
		}
		return s.answerOrRelay(route, w, r)
	}
	p, err := s.admit(route, r)
	if err != nil {
		if s.jwts != nil {
			w = challenger{ResponseWriter: w, request: r, scopes: s.cfg.Edge.JWT.Scopes}
		}
		s.turnAway(w, r, explainScrape(route, err))
		return nil
	}
	defer p.Leave()
	if s.log.IsDebug() {
		s.log.Debug("a request is let in", append(logged(r), "who", p.Name)...)
	}
	if route.Streams {
		r.Body = http.MaxBytesReader(w, r.Body, p.MaxBody)
	} else if err := readBody(w, r, bodyLimit(route, p)); err != nil {
		return err
	}
	return s.answerOrRelay(route, w, r.WithContext(conceal.With(access.With(r.Context(), p), s.concealed)))
}

// isOpen reports whether a request needs no token. Health checks are open to programs on this machine, and to the clients
// of a proxy on this machine.
func (s *Server) isOpen(route Route, r *http.Request) bool {
	switch {
	case route.Role == Public:
		return true
	case !route.OpenOnLoopback || !s.cfg.isLocal():
		return false
	}
	return arrival.IsForwarded(r) || isCrossOrigin(r) || isLoopback(r.Host)
}

// bodyLimit is for the routes that get their body in memory. Of these, only MCP and a job's submission carry a tool's
// arguments.
func bodyLimit(route Route, p *access.Principal) int64 {
	if route.Pattern == mcpPath || route.Pattern == "POST "+jobsPath {
		return p.MaxBody
	}
	return min(p.MaxBody, access.DefaultMaxBody)
}

func (s *Server) publicBodyLimit() int64 {
	if s.jwts != nil {
		return maxHeaders // The body of a login may be a JWT.
	}
	return maxPublicBody
}

// admit returns a request's principal, which counts the request until Leave.
func (s *Server) admit(route Route, r *http.Request) (*access.Principal, error) {
	c, err := s.authenticate(r)
	if err != nil {
		return nil, err
	}
	if err := c.Require(route.Role); err != nil {
		return nil, err
	}
	return c.Principal, c.Enter()
}

// answer passes a request to its route, which never sees a ticket.
func (s *Server) answer(route Route, w http.ResponseWriter, r *http.Request) error {
	if _, rest := cutTicket(r.URL); rest != r.URL {
		r.URL, r.RequestURI = rest, rest.RequestURI()
		w.Header().Set("Referrer-Policy", "no-referrer")
	}
	return route.Serve(w, r)
}

// turnAway is refuse with a line in the log.
func (s *Server) turnAway(w http.ResponseWriter, r *http.Request, err error) {
	if err != nil {
		s.logRefusal(r, err)
		refuse(w, r, err)
	}
}

func (s *Server) logRefusal(r *http.Request, err error) {
	if s.log.IsInfo() && s.refusals.Allow() {
		e := errdefs.Of(err)
		s.log.Info("a request is refused", append(logged(r), "reason", e.Reason, "detail", names.Line(e.Message, maxLoggedText))...)
	}
}

// logged describes a request without its query, which may have arguments and a ticket.
func logged(r *http.Request) []any {
	return []any{"address", arrival.Address(r.Context()), "method", names.Cut(r.Method), "path", names.Line(r.URL.Path, maxLoggedText)}
}

// refuse answers with an error; nil does nothing.
func refuse(w http.ResponseWriter, r *http.Request, err error) {
	if err != nil {
		hurryBody(w, r)
		writeError(w, r, err)
	}
}

// hurryBody bounds the time in which net/http reads the rest of a body before it answers.
func hurryBody(w http.ResponseWriter, r *http.Request) {
	if _, read := r.Body.(*body); !read && r.ContentLength != 0 {
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Second)) // the connection may have ended
	}
}
