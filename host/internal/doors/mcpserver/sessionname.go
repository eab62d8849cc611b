package mcpserver

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Models make up the same few names, and the chats behind one token would share those sessions. So a model asks for a
// session, and the host names it.
const (
	// askForSession is the value of sessionArgument that begins a session.
	askForSession = "new"
	// sessionKey has a new session's name in a result's _meta.
	sessionKey = "snakepit/session"
)

// sessionNameOf returns the name of the session that a call begins. seed is random, and each request of that call has it.
func sessionNameOf(seed string) driver.SessionID {
	return driver.SessionID(toolhints.NameForModel(seed))
}

// checkSessionName refuses a name that sessionNameOf hasn't made.
func checkSessionName(name driver.SessionID) error {
	if toolhints.IsNamedForModel(string(name)) {
		return nil
	}
	e := errdefs.New(errdefs.InvalidArguments, "%s has a name that the host hasn't made, and the tool hasn't run", sessionArgument)
	e.Hint = `pass "` + askForSession + `" to begin a session, and then exactly the name that its result gives`
	return e
}

// explainEnded rewords the refusal of a name whose session has ended, for the model that has passed the name.
func explainEnded(req driver.Request, err error) error {
	hasEnded := isRefusal(err, errdefs.SessionNotFound) || isRefusal(err, errdefs.SessionExpired)
	if !req.MustExist || !hasEnded || !mayBeAbout(err, req.Session) {
		return err
	}
	e := errdefs.New(errdefs.ReasonOf(err), "the session that %s names has ended or has never begun, and the tool hasn't run", sessionArgument)
	e.Hint = `nothing is left of it; pass "` + askForSession + `" to begin another session`
	return e
}

// withSessionHint tells a model how to get a session, if its call had none and has failed as a tool does that needs one.
// Such a tool reads an attribute of ctx.session, which is None, or refuses the call without naming an argument.
func withSessionHint(req driver.Request, err error) error {
	e := *errdefs.Of(err)
	isOfNone := e.Exception != nil && e.Exception.Type == "AttributeError"
	isRefused := e.Reason == errdefs.InvalidArguments && e.Path == ""
	if req.Session != "" || req.Pool == "" || (!isOfNone && !isRefused) || strings.Contains(e.Hint, sessionArgument) {
		return err
	}
	advice := `this call had no session: if the tool needs one, call it again with "` + sessionArgument + `": "` + askForSession + `"`
	e.Hint = strings.TrimPrefix(e.Hint+"; "+advice, "; ")
	return &e
}

// begunSession returns name if the call that has asked for that session has opened it, and else "". A host tool opens no
// session, and a refused call may have opened none.
func (n *node) begunSession(ctx context.Context, t driver.OfferedTool, name driver.SessionID, end *mcptool.End) driver.SessionID {
	if name == "" || t.Pool == "" {
		return ""
	}
	hasRun := end.Reason == "" || end.Ran
	if !hasRun && n.Host.PoolsOfSession(ctx, string(name)).Pool == "" {
		return ""
	}
	return name
}

// withSessionName tells the caller the name of the session that its call has begun, also after an error. Some clients give
// their model only the blocks, and others only the structured content.
func withSessionName(result *mcp.CallToolResult, name driver.SessionID) *mcp.CallToolResult {
	if name == "" {
		return result
	}
	advice := `This call has begun a session. To go on in it, pass "` + sessionArgument + `": "` + string(name) + `" in each call of any tool.`
	result.Content = append(result.Content, &mcp.TextContent{Text: advice})
	result.Meta = mcp.Meta{sessionKey: name}
	if structured, ok := result.StructuredContent.(map[string]json.RawMessage); ok {
		structured[sessionArgument] = encode(name)
	}
	return result
}
