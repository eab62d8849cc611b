package mcpserver

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// invocation is a request that runs a tool, a resource, a prompt or a completion.
type invocation struct {
	tool        driver.OfferedTool
	arguments   json.RawMessage
	session     driver.SessionID // empty: the client's own
	seed        string           // is random, and the id of the job unless the call is a task
	newSession  driver.SessionID // the name of the session that the call begins; empty: it hasn't asked for one
	mustExist   bool             // the call goes on in a session that an earlier call has begun
	key         string           // the idempotency key; may be empty
	asksNothing bool             // the request's method has no way to ask a question
	isToolCall  bool             // the result is that of tools/call, and no prompt or resource

	task      string             // the id of the job, if the call is a task
	hasOwnKey bool               // the client has chosen the task's key, and may give it to another call later
	starts    chan<- *jobs.State // gets the state of a task's call once the host has accepted it, or nil for a refusal

	// With these a client of a stateless revision goes on with a call that has asked it questions.
	state   string
	answers mcp.InputResponseMap
}

// outcome is the end of a call, or else the questions for which it waits.
type outcome struct {
	*mcptool.End

	questions mcp.InputRequestMap
	state     string
}

func failed(err error) outcome { return outcome{End: mcptool.Failed(err)} }

func (s *server) callTool(ctx context.Context, t driver.OfferedTool, r *mcp.CallToolRequest) (*mcp.CallToolResult, error) {
	c := clientOf(ctx)
	in, err := s.invocationOf(ctx, t, r.Params)
	if err != nil {
		return s.toolResult(t, mcptool.Failed(err)), nil
	}
	if c.stateless && in.state != "" && !isTaskID(in.state) && !isJobID(in.state) {
		return nil, invalidParams("this server hasn't given out that requestState; send it back unchanged")
	}
	out := s.call(ctx, in)
	if out.End == nil {
		return &mcp.CallToolResult{InputRequests: out.questions, RequestState: out.state}, nil
	}
	if err := missingCapability(c, out.End); err != nil {
		return nil, err
	}
	return withSessionName(s.toolResult(t, out.End), s.begunSession(ctx, t, in.newSession, out.End)), nil
}

// isJobID reports whether rand.Text may have made a text. A later Go may make longer ones.
func isJobID(text string) bool {
	return len(text) >= 26 && strings.Trim(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

// toolResult turns an error into a result with IsError, so that a model can read it.
func (n *node) toolResult(t driver.OfferedTool, end *mcptool.End) *mcp.CallToolResult {
	if end.Reason != "" {
		return &mcp.CallToolResult{IsError: true, Content: []mcp.Content{&mcp.TextContent{Text: end.Failure}}}
	}
	result, err := n.resultForm().result(t.Tool, end.Payload)
	if err != nil {
		return n.toolResult(t, mcptool.Failed(err))
	}
	return result
}

func (s *server) invocationOf(ctx context.Context, t driver.OfferedTool, p *mcp.CallToolParamsRaw) (in invocation, err error) {
	in = invocation{tool: t, arguments: p.Arguments, seed: rand.Text(), isToolCall: true, state: p.RequestState, answers: p.InputResponses}
	if in.state != "" && clientOf(ctx).stateless {
		in.seed = in.state
	}
	if err := in.takeSession(); err != nil {
		return in, err
	}
	name := in.session
	in.session = s.sessionIn(ctx, t.Pool, name)
	in.mustExist = name != "" && in.newSession == "" && in.session == name && t.Pool != "" // A companion opens at its first call.
	in.key, err = clientOf(ctx).idempotencyKey()
	return in, err
}

// takeSession reads sessionArgument. It stays among the arguments only for a tool that declares it.
func (in *invocation) takeSession() error {
	if !mayHaveSessionArgument(in.arguments) {
		return nil
	}
	var named map[string]json.RawMessage
	_ = json.Unmarshal(in.arguments, &named) // The call refuses arguments that are no object.
	if named[sessionArgument] == nil {
		return nil
	}
	if json.Unmarshal(named[sessionArgument], &in.session) != nil {
		return errdefs.New(errdefs.InvalidArguments, "%s must be text", sessionArgument)
	}
	if in.session == askForSession {
		in.newSession = sessionNameOf(in.seed)
		in.session, named[sessionArgument] = in.newSession, encode(in.newSession)
	}
	if !declaresSession(in.tool.Tool) {
		delete(named, sessionArgument)
	}
	in.arguments = encode(named)
	if in.session == "" {
		return nil
	}
	return checkSessionName(in.session)
}

// mayHaveSessionArgument spares large arguments a parse for a name that they can't have, even with escapes. The name's characters
// are from U+0050 to U+007F, while the frequent escapes are those of letters beyond ASCII.
func mayHaveSessionArgument(arguments []byte) bool {
	has := func(text string) bool { return bytes.Contains(arguments, []byte(text)) }
	return has(sessionArgument) || slices.ContainsFunc([]string{`\u005`, `\u006`, `\u007`}, has)
}

// declaresSession reports whether a tool has a parameter of its own with the name of sessionArgument.
func declaresSession(t driver.Tool) bool {
	if !strings.Contains(t.InputSchema, sessionArgument) {
		return false
	}
	properties, _ := jsontool.Input(t)["properties"].(jsontool.Schema)
	return properties[sessionArgument] != nil
}

// call starts a call or goes on with one, and follows it to its end or to its next questions.
func (n *node) call(ctx context.Context, in invocation) outcome {
	c := clientOf(ctx)
	if in.state != "" && c.stateless {
		return n.resume(ctx, c, in)
	}
	job, err := n.start(ctx, c, in)
	if err != nil {
		return failed(err)
	}
	out, err := n.visitor(c, job.ID, in.tool).follow(ctx)
	if err == nil {
		return out
	}
	// On standard input the cause of a lost client is the pipe's error. A call with a key then goes on.
	isPipeLost := n.stdio != nil && !errors.Is(context.Cause(ctx), context.Canceled)
	if in.key == "" || !isPipeLost {
		job.Stop()
	}
	n.jobs.Abandon(job)
	return failed(err)
}

// resume gives a waiting call its answers, on whichever node it is.
func (n *node) resume(ctx context.Context, c *client, in invocation) outcome {
	v := n.visitor(c, in.state, in.tool)
	if isTaskID(in.state) || v.find(ctx, mcptool.Visit{Answers: answersOf(in.answers)}) == nil {
		return failed(errCallGone())
	}
	out, err := v.follow(ctx)
	if err == nil {
		return out
	}
	if in.key == "" {
		v.find(context.WithoutCancel(ctx), mcptool.Visit{Cancel: true})
	}
	return failed(err)
}

func errCallGone() error {
	e := errdefs.New(errdefs.OutcomeUnknown, "the call is gone: its deadline has passed, its host has ended, or its result was fetched already")
	e.MayHaveRun = true
	return e
}
