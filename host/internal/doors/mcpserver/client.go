package mcpserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The letters of the questions that a client answers. Workers and the ids of sessions have them too.
const (
	canElicit = "e"
	canSample = "s"
)

// client is the client of one request.
type client struct {
	principal *access.Principal
	session   *session // nil for an HTTP request of a stateless revision
	stateless bool     // it speaks firstStateless or a later revision
	abilities string
	hasTasks  bool // it declares the extension for tasks
	meta      object
	header    http.Header
	peer      *mcp.ServerSession
	// out takes messages for a client of an older revision. gone is closed when that client is lost.
	out  messageWriter
	gone <-chan struct{}
}

type messageWriter interface {
	Write(ctx context.Context, message jsonrpc.Message) error
}

type clientKey struct{}

func clientOf(ctx context.Context) *client {
	c, _ := ctx.Value(clientKey{}).(*client)
	return c
}

// withClient puts a request's client into its context, and does what the request asks of the client's session.
func (s *server) withClient(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, r mcp.Request) (mcp.Result, error) {
		c := s.newClient(ctx, r)
		ctx, cancel := context.WithCancel(context.WithValue(ctx, clientKey{}, c))
		defer cancel()
		if c.session != nil {
			key := requestKey(r.GetID().Raw())
			defer c.session.enter(key, cancel)()
			if s.stdio == nil {
				defer s.watchForCancel(ctx, c.session, key, cancel)()
			}
		}
		switch p := r.GetParams().(type) {
		case *mcp.ReadResourceParams:
			if len(p.URI) > maxURI {
				return nil, invalidParams("a resource's URI has at most %d bytes", maxURI)
			}
		case *mcp.SetLoggingLevelParams: //nolint:staticcheck // deprecated, but clients use it
			if !isLevel(string(p.Level)) || c.session == nil {
				return nil, invalidParams("%.40q is no level of the log", p.Level)
			}
			s.changeEverywhere(ctx, c.session, change{Level: strings.Clone(string(p.Level))})
		}
		result, err := next(ctx, method, r)
		if greeted, isGreeting := ctx.Value(greetedKey{}).(*atomic.Bool); isGreeting {
			greeted.Store(err == nil)
		}
		return result, err
	}
}

func (s *server) newClient(ctx context.Context, r mcp.Request) *client {
	c := &client{principal: access.Of(ctx), session: s.stdio}
	c.peer, _ = r.GetSession().(*mcp.ServerSession)
	if mcp.HasParams(r) {
		c.meta = r.GetParams().GetMeta()
	}
	if extra := r.GetExtra(); extra != nil {
		c.header = extra.Header
	}
	revision, _ := c.meta[mcp.MetaKeyProtocolVersion].(string)
	c.stateless = revision >= firstStateless
	asked := mcp.ServerRequest[*mcp.ParamsBase]{Session: c.peer, Params: &mcp.ParamsBase{Meta: c.meta}}
	if declared := asked.ClientCapabilities(); declared != nil {
		c.abilities = abilitiesOf(declared)
		c.hasTasks = c.stateless && declared.Extensions[tasksExtension] != nil
	}
	if s.stdio != nil {
		c.out = s.stdio.pipe
	}
	if x, ok := ctx.Value(exchangeKey{}).(*exchange); ok {
		c.session, c.abilities = x.session, x.abilities
		c.out, c.gone = x, x.gone
	}
	return c
}

func abilitiesOf(declared *mcp.ClientCapabilities) (letters string) {
	if e := declared.Elicitation; e != nil && (e.Form != nil || e.URL == nil) {
		letters += canElicit
	}
	if declared.Sampling != nil { //nolint:staticcheck // deprecated, but clients use it
		letters += canSample
	}
	return letters
}

// answers reports whether the client has declared that it takes a method's questions.
func (c *client) answers(method string) bool {
	if method == "elicitation/create" {
		return strings.Contains(c.abilities, canElicit)
	}
	return strings.Contains(c.abilities, canSample)
}

func isLevel(name string) bool {
	return slices.Contains([]string{"debug", "info", "notice", "warning", "error", "critical", "alert", "emergency"}, name)
}

func (c *client) owner() string { return c.principal.Owner() }

// logLevel returns the lowest level that the client takes; empty: it takes no log.
func (c *client) logLevel() string {
	if !c.stateless && c.session != nil {
		return cmp.Or(c.session.snapshot().Level, "info")
	}
	if level, _ := c.meta[mcp.MetaKeyLogLevel].(string); isLevel(level) { //nolint:staticcheck // deprecated, but clients use it
		return level
	}
	return ""
}

// idempotencyKey returns the request's key; empty: it has none.
func (c *client) idempotencyKey() (string, error) {
	const field = "snakepit/idempotency-key"
	switch key := c.meta[field].(type) {
	case string:
		return key, nil
	case nil:
		return strings.Trim(c.header.Get("Idempotency-Key"), `"`), nil
	}
	return "", errdefs.New(errdefs.InvalidArguments, "%s in _meta must be text", field)
}

// tell passes a note on. Notes for a lost client are dropped.
func (c *client) tell(ctx context.Context, tool string, n mcptool.Note) {
	line := &mcp.LoggingMessageParams{Level: mcp.LoggingLevel(n.Level), Logger: tool, Data: n.Text} //nolint:staticcheck // deprecated, but clients use it
	switch p := n.Progress; {
	case p == nil && c.stateless:
		_ = c.peer.Log(ctx, line) //nolint:staticcheck // deprecated, but clients use it
	case p == nil:
		_ = c.out.Write(ctx, &jsonrpc.Request{Method: "notifications/message", Params: encode(line)})
	case c.meta["progressToken"] != nil:
		_ = c.peer.NotifyProgress(ctx, &mcp.ProgressNotificationParams{ProgressToken: c.meta["progressToken"], Progress: p.Done, Total: p.Total, Message: p.Message})
	}
}

// ask sends a question to a client of an older revision. It returns false if the client has left, or ctx has
// ended. The request's id is random, because the client may send its answer to any node.
func (c *client) ask(ctx context.Context, q mcptool.Question) (mcptool.Answer, bool) {
	id, _ := jsonrpc.MakeID(rand.Text()) // Every text is an id.
	answer, forget := c.session.expect(requestKey(id.Raw()))
	defer forget()
	if c.out.Write(ctx, &jsonrpc.Request{ID: id, Method: q.Method, Params: q.Params}) == nil {
		select {
		case a := <-answer:
			return a, true
		case <-c.gone:
		case <-ctx.Done():
			withdrawal := &jsonrpc.Request{Method: methodCancelled, Params: encode(object{"requestId": id.Raw()})}
			_ = c.out.Write(context.WithoutCancel(ctx), withdrawal) // It only closes the user's dialog.
		}
	}
	return mcptool.Answer{Failure: "the connection to the client has ended"}, false
}
