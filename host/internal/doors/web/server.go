package web

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/rs/cors"
	"golang.org/x/time/rate"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/host/internal/doors/edge"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/conceal"
	"github.com/snakepit-go/snakepit/internal/quota"
	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	maxHeaders    = 16 << 10
	headerTimeout = 5 * time.Second
	idleTimeout   = 2 * time.Minute
	// stopTimeout is the time for the last answers.
	stopTimeout = 2 * time.Second
)

// Public is the role of routes that need no token.
const Public access.Role = "public"

// Route is one kind of request.
type Route struct {
	Pattern        string // as for http.ServeMux
	Role           access.Role
	OpenOnLoopback bool // the route needs no token on a listener without TLS, unless Config.Plain is set
	Streams        bool // the route reads the body itself, without a time limit
	// Serve answers. It returns an error only before it has written anything.
	Serve func(http.ResponseWriter, *http.Request) error
}

// Handle turns an http.Handler into a function for Route.Serve.
func Handle(h http.Handler) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		h.ServeHTTP(w, r)
		return nil
	}
}

// Server is a bound listener.
type Server struct {
	cfg       Config
	log       hclog.Logger
	concealed *conceal.Log
	listener  net.Listener
	authority *authority // nil without Config.OwnAuthority
	tokens    *access.Store
	logins    logins
	tickets   edge.TicketSealer
	jwts      *edge.Verifier // nil: no JWT is accepted
	cors      *cors.Cors     // nil: no other origin is allowed
	addresses *quota.Table   // nil: addresses have no limits
	refusals  *rate.Limiter  // of lines in the log
	mux       *http.ServeMux // set by Serve
	fragile   fragileConnections

	passedLogins []passedLogin // from the last process, until Serve has restored them
}

// Listen checks the configuration, and binds its address.
func Listen(ctx context.Context, cfg Config, log hclog.Logger) (_ *Server, err error) {
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	s := newServer(cfg, log)
	if !cfg.AwaitsSeed {
		if err := s.OpenAuthority(nil); err != nil {
			return nil, err
		}
	}
	l, err := cfg.Edge.Port.Listen(ctx, cfg.Address)
	if err != nil {
		e := errdefs.Wrap(errdefs.InvalidConfig, err, "http_listen")
		e.Hint = "name an address of this machine, and a port that nothing else uses"
		return nil, e
	}
	l = callerloss.Listener{Listener: sockets.RawTCPListener{Listener: l}}
	if cfg.hasTLS() {
		l = tls.NewListener(l, &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return cfg.tls(s.authority) }})
	}
	s.listener = l
	return s, nil
}

func newServer(cfg Config, log hclog.Logger) *Server {
	s := &Server{cfg: cfg, log: log, cors: newCORS(cfg.Edge.Origins), refusals: rate.NewLimiter(maxLoggedRefusals, maxLoggedRefusals)}
	s.tokens = access.NewStore(cfg.Tokens, func(err error) { log.Error("tokens are refused until their files are mended", "error", err) })
	s.concealed = conceal.NewLog(log)
	s.tickets.Own = rand.Text() + rand.Text()
	if cfg.Edge.JWT.Issuer != "" {
		s.jwts = edge.NewVerifier(cfg.Edge.JWT)
	}
	if cfg.Edge.AddressRate > 0 || cfg.Edge.AddressRequests > 0 {
		s.addresses = quota.New(cfg.Edge.AddressRate, cfg.Edge.AddressRequests)
	}
	if port := cfg.Edge.Port; port != nil {
		port.Export = s.export
		s.inherit(port.Inherited)
	}
	return s
}

// URL is where the server is reached; empty for a nil Server.
func (s *Server) URL() string {
	if s == nil {
		return ""
	}
	address := s.listener.Addr().String()
	if net.ParseIP(hostOf(address)).IsUnspecified() {
		name := "localhost"
		if len(s.cfg.Hosts) > 0 {
			name = s.cfg.Hosts[0]
		}
		address = net.JoinHostPort(name, s.port())
	}
	if s.cfg.hasTLS() {
		return "https://" + address
	}
	return "http://" + address
}

// Tokens returns the store in which the server finds tokens. Serve runs it.
func (s *Server) Tokens() *access.Store { return s.tokens }

func (s *Server) port() string {
	_, port, _ := net.SplitHostPort(s.listener.Addr().String()) // an address of TCP always has a port
	return port
}

// Close frees the port of a server that never serves. A nil Server has none.
func (s *Server) Close() error {
	if s == nil {
		return nil
	}
	return s.listener.Close()
}
