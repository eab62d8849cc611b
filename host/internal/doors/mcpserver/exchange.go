package mcpserver

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"
)

type exchangeKey struct{}

// exchange is one POST of a client in a session. The SDK's stateless handler can't send requests, and doesn't
// know the session's level of the log. So the exchange adds those messages to the handler's event stream.
type exchange struct {
	session   *session
	abilities string
	gone      <-chan struct{}
	w         *sharedWriter
}

func (x *exchange) Write(_ context.Context, message jsonrpc.Message) error {
	text, err := jsonrpc.EncodeMessage(message)
	if err != nil {
		return err
	}
	return x.w.send("event: message\ndata: " + string(text) + "\n\n")
}

// sharedWriter lets several goroutines write whole events to one stream. The SDK writes each event at once.
type sharedWriter struct {
	http.ResponseWriter

	mu sync.Mutex // is held while ResponseWriter writes
}

func (w *sharedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ResponseWriter.Write(p)
}

// FlushError is for http.ResponseController.
func (w *sharedWriter) FlushError() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

func (w *sharedWriter) send(event string) error {
	if _, err := w.Write([]byte(event)); err != nil {
		return err
	}
	return w.FlushError()
}

// keepAlive writes comments until ctx ends or ended is closed, so that proxies keep a silent stream open.
func (w *sharedWriter) keepAlive(ctx context.Context, ended <-chan struct{}) {
	for {
		select {
		case <-time.After(mcp.DefaultStreamKeepAlive):
			_ = w.send(": keepalive\n\n") // A broken connection ends ctx.
		case <-ended:
			return
		case <-ctx.Done():
			return
		}
	}
}
