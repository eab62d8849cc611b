package web

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
)

// Serve answers requests until ctx ends, which cancels the running requests. After an upgrade it also
// ends with its last connection. It returns when the last request has ended.
func (s *Server) Serve(ctx context.Context, routes []Route) error {
	conns := connections{most: s.cfg.MaxConnections}
	var parts sync.WaitGroup
	defer parts.Wait()
	defer conns.open.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	server := s.newHTTPServer(ctx, routes, &conns)
	if s.cfg.Edge.Records != nil {
		s.tickets.Shared = s.cfg.Edge.Records()
	}
	parts.Go(func() { s.tokens.Run(ctx) })
	parts.Go(func() { s.followIssuer(ctx) })
	parts.Go(func() {
		<-ctx.Done()
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer cancel()
		_ = server.Shutdown(last) // Close ends the connections that are left
		_ = server.Close()        // Serve returns the listener's error
	})
	err := s.accept(ctx, server)
	if s.cfg.Edge.Port.HasLeft() {
		s.drain(ctx, server, &conns)
		return nil
	}
	if errors.Is(err, http.ErrServerClosed) || ctx.Err() != nil {
		return nil
	}
	return err
}

func (s *Server) newHTTPServer(ctx context.Context, routes []Route, conns *connections) *http.Server {
	server := &http.Server{
		Handler: s.guard(routes), MaxHeaderBytes: maxHeaders, ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout,
		ErrorLog: s.log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}), DisableGeneralOptionsHandler: true,
		BaseContext: func(net.Listener) context.Context { return ctx }, ConnContext: callerloss.WithConn, ConnState: conns.note, Protocols: new(http.Protocols),
	}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetHTTP2(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	return server
}

// accept serves the port, and what earlier processes relay, until the listeners are closed.
func (s *Server) accept(ctx context.Context, server *http.Server) error {
	port := s.cfg.Edge.Port
	if port == nil || port.Requests == nil {
		return server.Serve(s.listener)
	}
	select {
	case <-port.Ready:
	case <-ctx.Done():
	}
	s.restoreLogins(ctx)
	var relayed sync.WaitGroup
	defer relayed.Wait()
	defer port.StopAccepting()
	relayed.Go(func() { _ = server.Serve(callerloss.Listener{Listener: port.Requests}) }) // Its error says that it's closed.
	return server.Serve(s.listener)
}

func (s *Server) followIssuer(ctx context.Context) {
	if s.jwts == nil {
		return
	}
	s.jwts.Run(ctx, func(err error) {
		s.log.Error("the keys of jwt_issuer can't be fetched; only JWTs with known keys are accepted", "error", err)
	})
}
