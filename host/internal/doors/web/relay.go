package web

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// connectionHeader tells the next process what only a client's connection shows. It counts only on the
// Unix socket between the two processes.
const connectionHeader = "Snakepit-Relayed-Connection"

// relay passes a request to the process that has taken over, which checks it like any other. The
// answer tells the client to connect anew.
func (s *Server) relay(w http.ResponseWriter, r *http.Request) {
	if failsAtGoAway(r) {
		conn := callerloss.ConnOf(r.Context())
		s.fragile.enter(conn)
		defer s.fragile.leave(conn)
	}
	clear(w.Header())
	_ = http.NewResponseController(w).EnableFullDuplex() // HTTP/2 always is.
	transport := &http.Transport{DialContext: s.cfg.Edge.Port.DialNext, DisableKeepAlives: true, DisableCompression: true, Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	proxy := httputil.ReverseProxy{
		Rewrite: rewriteForNext, Transport: transport, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug),
		ModifyResponse: func(answer *http.Response) error {
			if !failsAtGoAway(r) {
				answer.Header.Set("Connection", "close")
			}
			answer.Body = closeHook{ReadCloser: answer.Body, before: func() { hurryBody(w, r) }}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			e := errdefs.New(errdefs.HostUnreachable, "the process that took over in an upgrade didn't answer")
			e.MayHaveRun = true
			w.Header().Set("Connection", "close")
			refuse(w, r, e)
		},
	}
	proxy.ServeHTTP(w, r)
}

// failsAtGoAway reports whether a client gives up its running requests at HTTP/2's GOAWAY, although their
// answers follow. Its connection gets the GOAWAY between two requests, from drain.
func failsAtGoAway(r *http.Request) bool {
	return r.ProtoMajor == 2 && strings.HasPrefix(r.UserAgent(), "python-httpx")
}

// closeHook calls a function before it closes. The transport's Close waits until the client's body
// has been read, which a silent client could put off for ever.
type closeHook struct {
	io.ReadCloser

	before func()
}

func (h closeHook) Close() error {
	h.before()
	return h.ReadCloser.Close()
}

// rewriteForNext undoes what ReverseProxy does for a hop between machines.
func rewriteForNext(p *httputil.ProxyRequest) {
	in, out := p.In, p.Out
	out.URL.Scheme, out.URL.Host, out.URL.RawQuery = "http", "next", in.URL.RawQuery
	for _, name := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"} {
		out.Header[name] = in.Header[name]
	}
	for _, name := range []string{"Connection", "Upgrade", "Expect"} {
		out.Header.Del(name)
	}
	connection := url.Values{"address": {in.RemoteAddr}}
	if in.TLS != nil {
		connection.Set("tls", "")
	}
	if name, found := certificateOf(in); found {
		connection.Set("certificate", name)
	}
	out.Header.Set(connectionHeader, connection.Encode())
}

// restoreRelayed makes a request that an earlier process has relayed look as it did there.
func restoreRelayed(r *http.Request) {
	if _, isRelayed := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr); !isRelayed {
		return
	}
	connection, _ := url.ParseQuery(r.Header.Get(connectionHeader)) // rewriteForNext has encoded it.
	r.Header.Del(connectionHeader)
	r.RemoteAddr = connection.Get("address")
	if !connection.Has("tls") {
		return
	}
	r.TLS = &tls.ConnectionState{HandshakeComplete: true}
	if connection.Has("certificate") {
		r.TLS.VerifiedChains = [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: connection.Get("certificate")}}}}
	}
}
