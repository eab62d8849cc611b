package link

import (
	"encoding/base64"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The limits of a client without TLS: its requests at once, and the bytes of a frame.
const maxPlainStreams, maxPlainFrame = 8, 16 << 10

// refusePlainClient answers a gRPC client without TLS, which would otherwise only see its connection end. Each request
// gets the same error, for as long as a handshake may take.
func refusePlainClient(conn net.Conn) {
	limit := time.AfterFunc(handshakeTimeout, func() { _ = conn.Close() })
	defer limit.Stop()
	only := &soleListener{conn: conn, ended: make(chan struct{})}
	server := http.Server{
		Handler: http.HandlerFunc(askForCertificate), ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug),
		Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxConcurrentStreams: maxPlainStreams, MaxReadFrameSize: maxPlainFrame},
		MaxHeaderBytes: maxPlainFrame, ReadHeaderTimeout: handshakeTimeout,
	}
	server.Protocols.SetUnencryptedHTTP2(true)
	_ = server.Serve(only) // It ends with the connection.
}

// soleListener gives one connection, and ends when that is closed.
type soleListener struct {
	conn    net.Conn
	isTaken bool
	ended   chan struct{}
}

func (l *soleListener) Accept() (net.Conn, error) {
	if l.isTaken {
		<-l.ended
		return nil, net.ErrClosed
	}
	l.isTaken = true
	return endingConn{l.conn, sync.OnceFunc(func() { close(l.ended) })}, nil
}

func (l *soleListener) Close() error   { return nil }
func (l *soleListener) Addr() net.Addr { return l.conn.LocalAddr() }

type endingConn struct {
	net.Conn

	end func()
}

func (c endingConn) Close() error {
	defer c.end()
	return c.Conn.Close()
}

func askForCertificate(w http.ResponseWriter, _ *http.Request) {
	e := errdefs.New(errdefs.Unauthenticated, "a cluster's port needs TLS, and a client's certificate")
	e.Hint = "`snakepit cluster init-tls --client NAME` on the first node makes a folder with one; name it in SNAKEPIT_TLS_DIR, or in the client's option for TLS. " +
		"On loopback, the nodes' knob cluster_insecure opens the port to all"
	st := status.Convert(errdefs.ToStatus(e))
	details, _ := proto.Marshal(st.Proto()) // without them the client has code and message
	h := w.Header()
	h.Set("Content-Type", "application/grpc")
	h.Set("Grpc-Status", strconv.Itoa(int(st.Code())))
	h.Set("Grpc-Message", url.PathEscape(st.Message()))
	h.Set("Grpc-Status-Details-Bin", base64.RawStdEncoding.EncodeToString(details))
}
