package link

import (
	"encoding/base64"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxPlainStreams is how many requests at once a client without TLS gets refused.
const maxPlainStreams = 8

// refusePlainClient answers a gRPC client without TLS, which would otherwise only see its connection end. Each request
// gets the same error, for as long as a handshake may take.
func refusePlainClient(conn net.Conn) {
	limit := time.AfterFunc(handshakeTimeout, func() { _ = conn.Close() })
	defer limit.Stop()
	server := http2.Server{MaxConcurrentStreams: maxPlainStreams, MaxReadFrameSize: 16 << 10}
	server.ServeConn(conn, &http2.ServeConnOpts{
		BaseConfig: &http.Server{
			MaxHeaderBytes: 16 << 10, ReadHeaderTimeout: handshakeTimeout, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug),
		},
		Handler: http.HandlerFunc(askForCertificate),
	})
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
