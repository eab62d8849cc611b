package mcpserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	sessionHeader   = "Mcp-Session-Id"
	methodCancelled = "notifications/cancelled"
)

// serveInSession answers a request of a revision before firstStateless.
func (e *Endpoint) serveInSession(w http.ResponseWriter, r *http.Request, s *server) error {
	if r.Header.Get(sessionHeader) == "" {
		return s.beginSession(w, r)
	}
	ctx := r.Context()
	id, ok := parseSessionID(r.Header.Get(sessionHeader), access.Of(ctx).Name)
	if !ok {
		return errNoSession()
	}
	own, err := e.sessionOf(ctx, id)
	if err != nil {
		return err
	}
	switch r.Method {
	case http.MethodGet:
		return s.listen(w, r, own)
	case http.MethodDelete:
		e.node.endSession(ctx, own)
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	return s.post(r, &exchange{session: own, abilities: id.abilities, gone: ctx.Done(), w: &sharedWriter{ResponseWriter: w}})
}

func errNoSession() error {
	e := errdefs.New(errdefs.SessionNotFound, "MCP session not found: it has ended, or it belongs to another token")
	e.Hint = "send initialize without the header " + sessionHeader
	return e
}

// beginSession answers the request initialize.
func (s *server) beginSession(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	var request struct {
		Method string `json:"method"`
		Params struct {
			Capabilities mcp.ClientCapabilities `json:"capabilities"`
		} `json:"params"`
	}
	_ = json.Unmarshal(body, &request) // The SDK reports what is wrong with the parameters.
	switch request.Method {
	case "ping", "server/discover": // These need no session.
		s.serveBody(w, r, body)
	case "initialize":
		return s.initialize(w, r, body, abilitiesOf(&request.Params.Capabilities))
	default:
		http.Error(w, "begin with the request initialize, and send its "+sessionHeader+" with each further request", http.StatusBadRequest)
	}
	return nil
}

// greetedKey has a *atomic.Bool in the context of the request initialize, which says that it has succeeded.
type greetedKey struct{}

// initialize opens a session. If the SDK refuses the request, the session ends at once, so that a client
// that tries again and again doesn't use up its token's sessions.
func (s *server) initialize(w http.ResponseWriter, r *http.Request, body []byte, abilities string) error {
	p := access.Of(r.Context())
	own, err := s.sessions.add(newSession(newSessionID(p.Name, abilities), sessionOwner(p)))
	if err != nil {
		return err
	}
	w.Header().Set(sessionHeader, own.id)
	var greeted atomic.Bool
	s.serveBody(w, r.WithContext(context.WithValue(r.Context(), greetedKey{}, &greeted)), body)
	if !greeted.Load() {
		s.sessions.end(own)
	}
	return nil
}

// sessionOf returns a session. It takes on a session that another node has begun.
// If that node is lost and no other node knows the session, the log level that the client has chosen is forgotten.
func (e *Endpoint) sessionOf(ctx context.Context, id sessionID) (*session, error) {
	own, hasEnded := e.node.sessions.find(id.text)
	if own != nil {
		own.owner.Store(sessionOwner(access.Of(ctx))) // After an upgrade it has only had a stand-in.
		return own, nil
	}
	if hasEnded {
		return nil, errNoSession()
	}
	own = newSession(strings.Clone(id.text), sessionOwner(access.Of(ctx)))
	isKnown := false
	for _, r := range e.node.broadcast(ctx, message{Session: id.text}) {
		if r.Session != nil {
			own.apply(*r.Session)
			isKnown = true
		}
	}
	// A cluster keeps the state of a session whose node is lost or upgraded. A single host's restart may have dropped it.
	isRecent := time.Since(id.begun) < sessionTimeout || time.Since(e.started) < sessionTimeout
	mayBeAlive := isKnown || (isRecent && e.Cluster != nil && e.Cluster.IsNode())
	if !mayBeAlive || own.snapshot().End {
		return nil, errNoSession()
	}
	return e.node.sessions.add(own)
}

// listen serves the stream on which a client hears of changed lists.
func (s *server) listen(w http.ResponseWriter, r *http.Request, own *session) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	transport := &mcp.StreamableServerTransport{SessionID: own.id}
	stream, err := s.mcp.Connect(ctx, transport, nil)
	if err != nil {
		return err
	}
	shared := &sharedWriter{ResponseWriter: w}
	watching.Go(func() {
		shared.keepAlive(ctx, own.ended)
		_ = stream.Close() // It has no requests that could fail.
	})
	w.Header().Set("X-Accel-Buffering", "no")
	transport.ServeHTTP(shared, r)
	return nil
}

// post passes a client's requests to the SDK. Answers and cancels go to the node that has their requests.
func (s *server) post(r *http.Request, x *exchange) error {
	body, err := readBody(x.w, r)
	if err != nil {
		return err
	}
	ctx := context.WithValue(r.Context(), exchangeKey{}, x)
	w, r, body := withLargeParts(x.w, r.WithContext(ctx), body)
	var batch []json.RawMessage
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) || json.Unmarshal(body, &batch) != nil {
		body = s.intercept(ctx, x.session, body)
		x.w.ResponseWriter = withLargeAsJSON(x.w.ResponseWriter, r)
	}
	if int64(len(batch)) > access.Of(ctx).MaxRequests {
		return errdefs.New(errdefs.RateLimited, "a batch of this token may have %d messages", access.Of(ctx).MaxRequests)
	}
	for _, item := range batch { // The revisions that have batches have no tasks, so no item changes.
		s.intercept(ctx, x.session, item)
	}
	s.serveBody(w, r, body)
	return nil
}

// intercept delivers a message that is an answer or a cancel, and returns the message for the SDK.
func (s *server) intercept(ctx context.Context, own *session, text []byte) []byte {
	decoded, _ := jsonrpc.DecodeMessage(text) // The SDK reports a malformed message.
	switch m := decoded.(type) {
	case *jsonrpc.Response:
		s.changeEverywhere(ctx, own, answerChange(m))
	case *jsonrpc.Request:
		if m.Method == methodCancelled {
			s.changeEverywhere(ctx, own, change{Request: requestKey(cancelledID(m).Raw())})
		}
		if markTask(m) {
			return encode(extend(json.RawMessage(text), object{"params": m.Params}))
		}
	}
	return text
}

func readBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	most := access.Of(r.Context()).MaxBody
	if held := web.Body(r); held != nil && int64(len(held)) <= most { // The listener has read it.
		return held, nil
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, most))
	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, errdefs.New(errdefs.PayloadTooLarge, "a message of this token may have %d bytes", large.Limit)
	}
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidArguments, err, "the request's body")
	}
	return body, nil
}
