package mcpserver

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/host/jsontool"
	"github.com/snakepit-go/snakepit/internal/pixels"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// call runs a tool. An error becomes a result with IsError, so that a model can read it.
func (s *server) call(ctx context.Context, t driver.OfferedTool, r *mcp.CallToolRequest) (result *mcp.CallToolResult) {
	req, err := s.requestOf(t, r)
	// A session's calls can outlast their requests, so the listener's count of requests misses them.
	running := s.calls.Add(1)
	defer s.calls.Add(-1)
	if s.principal != nil && running > s.principal.MaxRequests {
		err = errdefs.New(errdefs.RateLimited, "the token may have %d calls at once", s.principal.MaxRequests)
	}
	if req.Named {
		var release func()
		ctx, release = s.outliveClient(ctx)
		defer release()
	}
	if err == nil {
		err = s.Host.Run(access.With(ctx, s.principal), req, func(m driver.Message) (err error) {
			notifyProgress(ctx, r, m.Progress)
			if m.Last {
				result, err = resultOf(t.Tool, m.Payload)
			}
			return err
		})
	}
	if errdefs.ReasonOf(err) == errdefs.SessionExpired {
		err = s.replaceExpired(sessionKey{r.Session, t.Pool}, req.Session, err)
	}
	if err != nil {
		return &mcp.CallToolResult{IsError: true, Content: []mcp.Content{&mcp.TextContent{Text: errdefs.Of(err).Error()}}}
	}
	return result
}

// outliveClient returns the context for a call with an idempotency key, which a lost client doesn't cancel.
func (s *server) outliveClient(ctx context.Context) (_ context.Context, release func()) {
	if s.principal != nil { // Over HTTP, the SDK ends ctx alike for a cancel and for a lost connection.
		return callerloss.With(ctx, func() bool { return true }), func() {}
	}
	detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), context.Canceled) { // Otherwise the cause is the pipe's error.
			cancel()
		}
	})
	return detached, func() {
		stop()
		cancel()
	}
}

// notifyProgress passes a tool's progress on if the client has asked for it. p may be nil.
func notifyProgress(ctx context.Context, r *mcp.CallToolRequest, p *driver.Progress) {
	token := r.Params.GetProgressToken()
	if p == nil || token == nil {
		return
	}
	params := &mcp.ProgressNotificationParams{ProgressToken: token, Progress: p.Done, Total: p.Total, Message: p.Message}
	_ = r.Session.NotifyProgress(ctx, params) // Progress may be dropped.
}

func (s *server) requestOf(t driver.OfferedTool, r *mcp.CallToolRequest) (req driver.Request, err error) {
	req = driver.Request{Tool: t.Name, Pool: t.Pool, Declared: true}
	text := r.Params.Arguments
	var named map[string]json.RawMessage
	if json.Unmarshal(text, &named) == nil && named[sessionArgument] != nil {
		if json.Unmarshal(named[sessionArgument], &req.Session) != nil {
			return req, errdefs.New(errdefs.InvalidArguments, "%s must be text", sessionArgument)
		}
		delete(named, sessionArgument)
		if text, err = json.Marshal(named); err != nil {
			return req, err
		}
	}
	if req.Session == "" {
		req.Session = s.sessionOf(r.Session, t.Pool)
		req.Concurrent = req.Session != "" // MCP clients call several tools at once.
	}
	if parent, ok := r.Params.Meta["traceparent"].(string); ok {
		req.Metadata = map[string]string{"traceparent": parent}
	}
	req.CallID, err = keyOf(r)
	if err != nil {
		return req, err
	}
	req.Named = req.CallID != ""
	req.Payload, err = jsontool.Arguments(text)
	return req, err
}

// keyOf returns a call's idempotency key; empty: it has none.
func keyOf(r *mcp.CallToolRequest) (string, error) {
	const field = "snakepit/idempotency-key"
	switch key := r.Params.Meta[field].(type) {
	case string:
		return key, nil
	case nil:
		if r.Extra == nil {
			return "", nil
		}
		return strings.Trim(r.Extra.Header.Get("Idempotency-Key"), `"`), nil
	}
	return "", errdefs.New(errdefs.InvalidArguments, "%s in _meta must be text", field)
}

func resultOf(t driver.Tool, payload []byte) (*mcp.CallToolResult, error) {
	file := fileOf(t, payload)
	if file != nil && !isStructured(t) {
		return &mcp.CallToolResult{Content: []mcp.Content{file}}, nil
	}
	text, err := jsontool.Result(payload)
	if err != nil {
		return nil, err
	}
	shown := string(text)
	_ = json.Unmarshal(text, &shown) // text is shown without its quotes, and the rest stays JSON
	if file == nil {
		file = &mcp.TextContent{Text: shown}
	}
	content := append([]mcp.Content{file}, pictureOf(t, payload)...)
	return &mcp.CallToolResult{Content: content, StructuredContent: map[string]json.RawMessage{"result": text}}, nil
}

// pictureOf returns the result as an image if the tool declares one, since a model can't see an array.
func pictureOf(t driver.Tool, payload []byte) []mcp.Content {
	if !strings.Contains(t.OutputSchema, `"x-image"`) {
		return nil
	}
	picture := pixels.PNG(payload)
	if picture == nil {
		return nil
	}
	return []mcp.Content{&mcp.ImageContent{Data: picture, MIMEType: pixels.MediaType}}
}

// fileOf returns a result of bytes as an image, audio or a resource. It returns nil for other results.
func fileOf(t driver.Tool, payload []byte) mcp.Content {
	content, mediaType := jsontool.File(payload)
	switch {
	case mediaType == "":
		return nil
	case strings.HasPrefix(mediaType, "image/"):
		return &mcp.ImageContent{Data: content, MIMEType: mediaType}
	case strings.HasPrefix(mediaType, "audio/"):
		return &mcp.AudioContent{Data: content, MIMEType: mediaType}
	default:
		return &mcp.EmbeddedResource{Resource: &mcp.ResourceContents{URI: "snakepit://result/" + t.Name, MIMEType: mediaType, Blob: content}}
	}
}
