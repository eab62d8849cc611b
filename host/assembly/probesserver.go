package assembly

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// probesConfig describes the port.
type probesConfig struct {
	Address string // HOST:PORT; empty: there is no port
	Metrics bool   // whether /metrics is served
}

// probesSource is a host that has an engine.
type probesSource struct {
	Health  func(ctx context.Context, part string) error // as for web.Monitoring
	Metrics http.Handler
	Started <-chan struct{} // closed when the host has finished its start
}

// probesServer serves the port of the knob health_listen: health checks and, if asked, metrics, to any client and without a
// token. The port opens before the host has an engine, and passes to the new process in an upgrade. It owns its goroutines
// from Start until Close returns. Its methods may be called on nil, which stands for a host without the knob.
type probesServer struct {
	cfg      probesConfig
	listener net.Listener
	source   atomic.Pointer[probesSource] // nil: the host has no engine yet
	once     sync.Once
	serving  sync.WaitGroup
}

// listenForProbes binds the port, and returns nil if cfg has no address. inherited is the port of the old
// process in an upgrade, or nil. listenForProbes keeps that port if its address is still the configured one,
// and closes it otherwise. It fails with invalid_config.
func listenForProbes(ctx context.Context, cfg probesConfig, inherited net.Listener) (*probesServer, error) {
	if inherited != nil {
		if cfg.Address != "" && listensAt(inherited, cfg.Address) {
			return &probesServer{cfg: cfg, listener: inherited}, nil
		}
		_ = inherited.Close() // the old process has its own
	}
	if cfg.Address == "" {
		return nil, nil
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", cfg.Address)
	if err != nil {
		e := errdefs.Wrap(errdefs.InvalidConfig, err, "health_listen")
		e.Hint = "name an address of this machine, and a port that nothing else uses, not even a running host"
		return nil, e
	}
	return &probesServer{cfg: cfg, listener: l}, nil
}

func listensAt(l net.Listener, address string) bool {
	has, isTCP := l.Addr().(*net.TCPAddr)
	want, err := net.ResolveTCPAddr("tcp", address)
	if err != nil || !isTCP {
		return false
	}
	everywhere := want.IP.IsUnspecified() && has.IP.IsUnspecified()
	samePort := want.Port == 0 || want.Port == has.Port
	return samePort && (everywhere || want.IP.Equal(has.IP))
}

// Start begins to answer, unless the server does so already. It doesn't block.
func (s *probesServer) Start() {
	if s == nil {
		return
	}
	s.once.Do(func() {
		s.serving.Go(func() { web.ServeOpen(s.listener, web.Monitoring(http.HandlerFunc(s.metrics), s.health)) })
	})
}

// Attach lets the host answer the checks. Until then it's live and not ready.
func (s *probesServer) Attach(source probesSource) {
	if s != nil {
		s.source.Store(&source)
	}
}

// Listener returns the port, for the new process of an upgrade.
func (s *probesServer) Listener() net.Listener {
	if s == nil {
		return nil
	}
	return s.listener
}

// URL is the address that the server has bound.
func (s *probesServer) URL() string {
	if s == nil {
		return ""
	}
	return "http://" + s.listener.Addr().String()
}

// Close closes the port, and returns when the connections that were accepted have their answers.
func (s *probesServer) Close() {
	if s != nil {
		_ = s.listener.Close() // Close may be called twice
		s.serving.Wait()
	}
}

const starting = "the host is starting"

// health gives only the reason of a failure. An error's message may quote what a worker has written.
func (s *probesServer) health(ctx context.Context, part string) error {
	source := s.source.Load()
	switch {
	case part == "live" && source == nil:
		return nil
	case part != "live" && !source.hasStarted():
		return errors.New(starting)
	}
	err := source.Health(ctx, part)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, checkpoint.ErrRepairing):
		return checkpoint.ErrRepairing
	case errors.Is(err, replicated.ErrNoSpareVoter):
		return replicated.ErrNoSpareVoter
	}
	return &errdefs.Error{Reason: errdefs.ReasonOf(err)}
}

func (s *probesSource) hasStarted() bool {
	if s == nil {
		return false
	}
	select {
	case <-s.Started:
		return true
	default:
		return false
	}
}

func (s *probesServer) metrics(w http.ResponseWriter, r *http.Request) {
	switch source := s.source.Load(); {
	case !s.cfg.Metrics:
		http.Error(w, "this port serves metrics only with the knob health_metrics", http.StatusNotFound)
	case source == nil:
		http.Error(w, starting, http.StatusServiceUnavailable)
	default:
		source.Metrics.ServeHTTP(w, r)
	}
}
