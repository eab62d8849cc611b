package web

import (
	"log/slog"
	"net"
	"net/http"
	"time"
)

// maxOpenConnections is the limit of ServeOpen, whose connections each have one short request.
const maxOpenConnections = 64

// ServeOpen answers routes without asking for a token, until the listener is closed. The connections
// that it has accepted by then have two more seconds.
//
// No request is lost when another process takes the listener over: a connection ends with its first
// answer, and http.Server.Shutdown, which drops a request that it hasn't read yet, isn't used.
func ServeOpen(l net.Listener, routes []Route) {
	mux := http.NewServeMux()
	for _, route := range routes {
		mux.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) { refuse(w, r, route.Serve(w, r)) })
	}
	conns := connections{most: maxOpenConnections}
	server := &http.Server{
		Handler: withoutBodies(mux), MaxHeaderBytes: maxHeaders, ReadHeaderTimeout: headerTimeout, WriteTimeout: writeTimeout,
		ConnState: conns.note, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug), DisableGeneralOptionsHandler: true,
	}
	server.SetKeepAlivesEnabled(false)
	_ = server.Serve(l) // its error says that the listener is closed
	defer time.AfterFunc(stopTimeout, func() { _ = server.Close() }).Stop()
	conns.open.Wait()
}

// withoutBodies keeps net/http from waiting for a request's body, by which a client could hold a
// connection for ever.
func withoutBodies(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now()) // the connection may have ended
		}
		w.Header().Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}
