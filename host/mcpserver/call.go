package mcpserver

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/jsontool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (s *server) call(ctx context.Context, t driver.OfferedTool, r *mcp.CallToolRequest) (result *mcp.CallToolResult) {
	req, err := s.requestOf(t, r)
	defer s.calls.Add(-1)
	if n := s.calls.Add(1); s.principal != nil && n > s.principal.MaxRequests { // a session's calls can outlast their requests
		err = errdefs.New(errdefs.RateLimited, "the token may have %d calls at once", s.principal.MaxRequests)
	}
	if err == nil {
		err = s.Host.Run(access.With(ctx, s.principal), req, func(m driver.Message) (err error) {
			if p, token := m.Progress, r.Params.GetProgressToken(); p != nil && token != nil {
				_ = r.Session.NotifyProgress(ctx, &mcp.ProgressNotificationParams{ProgressToken: token, Progress: p.Done, Total: p.Total, Message: p.Message}) // it may be dropped
			}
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

func (s *server) requestOf(t driver.OfferedTool, r *mcp.CallToolRequest) (req driver.Request, err error) {
	req = driver.Request{Tool: t.Name, Pool: t.Pool}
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
		req.Concurrent = req.Session != "" // clients call tools beside each other
	}
	if parent, ok := r.Params.Meta["traceparent"].(string); ok {
		req.Metadata = map[string]string{"traceparent": parent}
	}
	req.Payload, err = jsontool.Arguments(text)
	return req, err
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
	return &mcp.CallToolResult{Content: []mcp.Content{file}, StructuredContent: map[string]json.RawMessage{"result": text}}, nil
}

// fileOf is nil for a result that isn't bytes.
func fileOf(t driver.Tool, payload []byte) mcp.Content {
	switch content, mediaType := jsontool.File(payload); {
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
