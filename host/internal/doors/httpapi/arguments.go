package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/httptool"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// findTool returns the tool that a request means, if the principal of ctx may call it.
func (a API) findTool(ctx context.Context, req *request) (*httptool.Tool, error) {
	ctx, cancel := req.bound(ctx)
	defer cancel()
	defer req.spendSince(time.Now())
	p, own := access.Of(ctx), req.Request
	if err := p.AdmitFrom(ctx, &own, a.Engine.Tools); err != nil {
		return nil, err
	}
	described, err := a.Engine.FindTool(ctx, own)
	if err != nil {
		return nil, p.Redact(ctx, err)
	}
	return httptool.ToolOf(described), nil
}

// readArguments sets the request's payload, and c.upload if the arguments aren't JSON.
func (c *toolCall) readArguments(ctx context.Context) (err error) {
	tool, err := c.findTool(ctx, c.request)
	if !slices.Contains([]string{http.MethodPost, http.MethodGet, http.MethodHead}, c.r.Method) {
		return c.refuseMethod(err == nil && tool.TakesGet())
	}
	// Without its tool, a plain call still goes to the engine, which may have the result or the job for its key.
	if err != nil && (!c.isJSON() || c.Tool == jobwire.Tool || errdefs.ReasonOf(err) == errdefs.PoolStarting) {
		return err
	}
	if err != nil {
		return c.readJSON()
	}
	if err := c.checkTool(tool); err != nil {
		return err
	}
	if tool.InputStream != "" {
		c.body.AllowPauses() // before the first read, which may wait for a live stream's first line
	}
	if c.isJSON() && tool.InputStream == "" && !c.isEmptyFile(tool) {
		return c.readJSON()
	}
	return c.readUpload(tool)
}

func (c *toolCall) readUpload(tool *httptool.Tool) (err error) {
	c.upload = httptool.FromQuery(tool, c.query)
	// nginx stops sending a body once the answer has begun.
	c.upload.WholeFirst = tool.InputStream != "" && c.Stream && c.r.ProtoMajor == 1 && arrival.IsForwarded(c.r)
	if c.r.Method == http.MethodPost {
		if err := c.upload.ReadBody(c.r.Header, c.body); err != nil {
			return err
		}
	}
	c.Input = c.upload.Chunks != nil
	c.Payload, err = c.upload.Payload()
	return err
}

// isJSON reports whether the request has its arguments as a JSON body. No body counts as no arguments.
func (c *toolCall) isJSON() bool {
	return c.r.Method == http.MethodPost && (mediaTypeOf(c.r) == typeJSON || c.body.IsEmpty())
}

// isEmptyFile reports whether a request without a body is the upload of a file, which has a name or is required.
func (c *toolCall) isEmptyFile(tool *httptool.Tool) bool {
	mediaType := mediaTypeOf(c.r)
	isNamed := strings.Contains(strings.ToLower(c.r.Header.Get("Content-Disposition")), "filename") && tool.RawParameter() != ""
	return mediaType != typeJSON && (isNamed || (mediaType != "" && tool.NeedsFile()))
}

// checkTool refuses a request that would give the tool less than it asks for, or more than it allows.
func (c *toolCall) checkTool(tool *httptool.Tool) error {
	isGet := c.r.Method != http.MethodPost
	switch {
	case !tool.IsOffered():
		return errNotOffered(tool.Name)
	case isGet && !tool.TakesGet():
		return c.refuseMethod(tool.TakesGet())
	case isGet && !c.body.IsEmpty():
		return web.Refusal(http.StatusBadRequest, "a GET has its arguments in the query, and no body")
	case tool.InputStream != "" && (c.async || c.Named):
		e := web.Refusal(http.StatusBadRequest, "tool %s reads the body while it runs, so its call can't be a job or have an %s", tool.Name, headerKey)
		e.Hint = "a parameter of the type File allows both"
		return e
	}
	return nil
}

func errNotOffered(tool string) error {
	return errdefs.New(errdefs.ToolNotFound, "%s isn't a tool that HTTP offers; resources and prompts are at /mcp", tool)
}

func (c *toolCall) refuseMethod(takesGet bool) error {
	if takesGet {
		c.w.Header().Set("Allow", "GET, POST")
		return web.Refusal(http.StatusMethodNotAllowed, "this path takes GET or POST")
	}
	c.w.Header().Set("Allow", http.MethodPost)
	e := web.Refusal(http.StatusMethodNotAllowed, "this path takes POST")
	e.Hint = "GET calls a tool with @tool(read_only=True), unless it has an Input"
	return e
}

func (c *toolCall) readJSON() error {
	if len(c.query) > 0 {
		return web.Refusal(http.StatusBadRequest, "arguments belong in the JSON body: only a GET and an upload have them in the query")
	}
	body, err := c.body.ReadJSON()
	if err != nil {
		return err
	}
	text, err := jsonText(c.r, body)
	if err != nil {
		return err
	}
	c.Payload, err = payloadOf(text)
	return err
}

// payloadOf converts a tool's arguments from JSON.
func payloadOf(text []byte) ([]byte, error) {
	payload, err := jsontool.Arguments(text)
	if err != nil {
		e := web.Refusal(http.StatusBadRequest, "%s", errdefs.Of(err).Message)
		e.Path = errdefs.Of(err).Path
		return nil, e
	}
	return payload, nil
}

// jsonText returns a request's body in UTF-8, also if a file was saved as UTF-16.
func jsonText(r *http.Request, body []byte) ([]byte, error) {
	if len(body) == 0 {
		return []byte("{}"), nil
	}
	if mediaTypeOf(r) != typeJSON {
		e := web.Refusal(http.StatusUnsupportedMediaType, "the body must have the Content-Type %s", typeJSON)
		e.Hint = "with curl, use --json instead of -d"
		return nil, e
	}
	text, err := userfile.Verbatim(body)
	if err != nil {
		return nil, web.Refusal(http.StatusBadRequest, "the body: %v", err)
	}
	return text, nil
}

func mediaTypeOf(r *http.Request) string {
	mediaType, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	return strings.ToLower(strings.TrimSpace(mediaType))
}
