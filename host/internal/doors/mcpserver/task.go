package mcpserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	taskPrefix   = "task-"
	maxTaskID    = 4 << 10
	pollInterval = time.Second
)

// taskID is what a task's id encodes. With it any node and the next process find the task's call. An owner
// that makes up an id reaches only its own calls.
type taskID struct {
	Nonce   string `json:"n"`
	Key     string `json:"k,omitempty"` // the client's idempotency key, if the call with that key is this task's
	Digest  uint64 `json:"d,omitempty"` // of that call
	Tool    string `json:"t"`           // as the client names it
	Created int64  `json:"c"`           // in Unix milliseconds

	NewSession driver.SessionID `json:"s,omitempty"` // is invocation.newSession
}

func (id taskID) String() string {
	return taskPrefix + base64.RawURLEncoding.EncodeToString(encode(id))
}

func (id taskID) callID() string { return cmp.Or(id.Key, toolhints.TaskPrefix+digest(id.Nonce)) }

// jobID names the task's job, which begins before Key and Digest are known.
func (id taskID) jobID() string { return taskPrefix + id.Nonce }

func isTaskID(job string) bool { return strings.HasPrefix(job, taskPrefix) }

// task is one request's way to a task.
type task struct {
	*visitor

	id taskID
}

func (s *server) newTask(c *client, id taskID, t driver.OfferedTool) task {
	v := s.visitor(c, id.jobID(), t)
	v.task = id.String()
	return task{v, id}
}

// startTask runs a tool as a call with an id, and doesn't wait for its end.
func (s *server) startTask(ctx context.Context, t driver.OfferedTool, p *mcp.CallToolParamsRaw) (task, error) {
	c := clientOf(ctx)
	in, err := s.invocationOf(ctx, t, p)
	if err != nil {
		return task{}, err
	}
	id := taskID{Nonce: rand.Text(), Key: in.key, Tool: p.Name, Created: time.Now().UnixMilli(), NewSession: in.newSession}
	if err := names.CheckID("call", id.callID()); err != nil {
		return task{}, err
	}
	starts := make(chan *jobs.State, 1)
	in.key, in.task, in.starts = id.callID(), id.jobID(), starts
	in.hasOwnKey = id.Key != ""
	if _, err := s.start(ctx, c, in); err != nil {
		return task{}, err
	}
	if id.Key == "" || s.stdio != nil {
		return s.newTask(c, id, t), nil
	}
	// Another call may have the client's key, now or after a refusal. The task's id must never lead to that call.
	select {
	case state := <-starts:
		if state == nil {
			id.Key = ""
		} else {
			id.Digest = state.Digest
		}
		return s.newTask(c, id, t), nil
	case <-ctx.Done():
		return task{}, errdefs.Ended(ctx, "while the task was started")
	}
}

// taskOf returns the task with an id, if the client may still see the task's tool.
func (s *server) taskOf(c *client, p *taskParams) (task, error) {
	id, isWellFormed := parseTaskID(p)
	t, found := s.find(toolhints.Tool, id.Tool)
	if !isWellFormed || !found {
		return task{}, errNoTask()
	}
	return s.newTask(c, id, t), nil
}

func parseTaskID(p *taskParams) (id taskID, ok bool) {
	if p == nil || !isTaskID(p.TaskID) || len(p.TaskID) > maxTaskID {
		return id, false
	}
	decoded, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(p.TaskID, taskPrefix))
	ok = err == nil && json.Unmarshal(decoded, &id) == nil
	return id, ok
}

func errNoTask() error {
	return invalidParams("no such task: it has ended more than result_ttl ago, or it belongs to another token")
}

// look makes a visit. The task's call can outlive its job, as in an upgrade, so look then asks for that call.
// A cancel ends the job first, and so reaches the call in the same way.
// A task on standard input and output ends with its job.
func (t task) look(ctx context.Context, visit mcptool.Visit) (*mcptool.News, error) {
	news := t.find(ctx, visit)
	if t.node.stdio == nil && (news == nil || mayGoOn(news.End)) {
		ofCall, err := t.lookAtCall(ctx, visit)
		if errdefs.ReasonOf(err) != errdefs.CallNotFound {
			return ofCall, err
		}
	}
	if news == nil {
		return nil, errNoTask()
	}
	return news, nil
}

// mayGoOn reports whether a job may have ended only because it has lost its call.
func mayGoOn(end *mcptool.End) bool {
	losses := []errdefs.Reason{errdefs.Cancelled, errdefs.Draining, errdefs.HostUnreachable, errdefs.OutcomeUnknown}
	return end != nil && slices.Contains(losses, end.Reason)
}

func (t task) lookAtCall(ctx context.Context, visit mcptool.Visit) (*mcptool.News, error) {
	door := jobs.Door(t.node.Host.Run)
	state, err := door.Look(ctx, t.id.callID())
	if t.isOtherCall(state) {
		return nil, errNoTask()
	}
	if err == nil && visit.Cancel {
		state, err = door.Cancel(ctx, t.id.callID())
	}
	news := &mcptool.News{Updated: time.Now()}
	if state.Ended.After(time.UnixMilli(t.id.Created)) {
		news.Updated = state.Ended
	}
	switch {
	case errdefs.ReasonOf(err) == errdefs.OutcomeUnknown:
		news.End = lost("the task's node doesn't answer, or has lost the task")
	case err != nil:
		return nil, err
	case state.HasEnded():
		news.End = t.fetch(ctx)
	case visit.Cancel, state.IsStopping: // Its tool is slow to stop.
		news.End = mcptool.Failed(errdefs.New(errdefs.Cancelled, "the task was cancelled"))
	case state.Progress != nil:
		news.Status = state.Progress.Message
	}
	return news, nil
}

// isOtherCall reports whether a later call has got the task's key.
func (t task) isOtherCall(state jobs.State) bool {
	isOtherTool := state.Tool != "" && state.Tool != t.tool.Name
	return isOtherTool || (t.id.Digest != 0 && state.Digest != 0 && t.id.Digest != state.Digest)
}

// fetch reads the end of the task's call by its id.
func (t task) fetch(ctx context.Context) *mcptool.End {
	end := &mcptool.End{}
	err := jobs.Door(t.node.Host.Run).Read(ctx, jobs.State{ID: t.id.callID()}, 0, func(m driver.Message) error {
		end.Payload = m.Payload
		return nil
	})
	if errdefs.ReasonOf(err) == errdefs.OutcomeUnknown && !errdefs.Of(err).Ran {
		return lost("the task's result was lost with its node, or had no room in result_memory")
	}
	if err != nil {
		return mcptool.Failed(err)
	}
	return end
}

// fetchOwn is fetch for a task whose job has ended. The job of a repeat outlives the key's first call.
func (t task) fetchOwn(ctx context.Context) *mcptool.End {
	if t.id.Digest == 0 {
		return t.fetch(ctx)
	}
	state, err := jobs.Door(t.node.Host.Run).Look(ctx, t.id.callID())
	switch {
	case t.isOtherCall(state), errdefs.ReasonOf(err) == errdefs.CallNotFound:
		return lost("the task's result has expired, since the first call with its key has ended more than result_ttl ago")
	case err != nil:
		return mcptool.Failed(err)
	}
	return t.fetch(ctx)
}

// lost is the end of a task whose outcome isn't known. The host's own error advises to repeat the call's
// id, which a client of MCP doesn't have.
func lost(why string) *mcptool.End {
	e := errdefs.New(errdefs.OutcomeUnknown, "%s", why)
	e.MayHaveRun = true
	e.Hint = "the tool may have run: check what it has done before you call it again"
	return mcptool.Failed(e)
}

// result returns the result of a task that has ended.
func (t task) result(ctx context.Context, end *mcptool.End) *mcp.CallToolResult {
	if end.Reason == "" && end.Payload == nil {
		end = t.fetchOwn(ctx)
	}
	if end.Reason == "" && t.node.stdio == nil {
		jobs.Door(t.node.Host.Run).MarkDelivered(ctx, t.id.callID())
	}
	return withSessionName(t.node.toolResult(t.tool, end), t.node.begunSession(ctx, t.tool, t.id.NewSession, end))
}

// await blocks until the task has ended, and asks the client the task's questions meanwhile.
func (t task) await(ctx context.Context) (*mcptool.End, error) {
	for {
		news, err := t.look(ctx, mcptool.Visit{})
		if err != nil {
			return nil, err
		}
		if news.End != nil {
			return news.End, nil
		}
		out, err := t.follow(ctx)
		if err == nil && !mayGoOn(out.End) {
			return out.End, nil
		}
		select {
		case <-time.After(pollInterval):
		case <-ctx.Done():
			return nil, errdefs.Ended(ctx, "while the task ran")
		}
	}
}

// describe returns a task's state in the words of the client's revision.
func (t task) describe(news *mcptool.News) object {
	created := time.UnixMilli(t.id.Created)
	kept := t.node.longTimeout()
	if news.End != nil {
		kept = news.Updated.Sub(created)
	}
	ttl, interval := "ttl", "pollInterval"
	if t.client.stateless {
		ttl, interval = "ttlMs", "pollIntervalMs"
	}
	state := object{
		"taskId": t.task, "status": t.status(news), "createdAt": created.UTC(), "lastUpdatedAt": news.Updated.UTC(),
		ttl: kept.Milliseconds() + t.node.Knobs.ResultTTL.Milliseconds(), interval: pollInterval.Milliseconds(),
	}
	text := news.Status
	if news.End != nil {
		text = news.End.Failure
	}
	if text != "" {
		state["statusMessage"] = text
	}
	return state
}

func (t task) status(news *mcptool.News) string {
	switch {
	case len(news.Questions) > 0:
		return "input_required"
	case news.End == nil:
		return "working"
	case news.End.Reason == errdefs.Cancelled:
		return "cancelled"
	case news.End.Reason != "" && !t.client.stateless: // In the extension a tool's error is a result.
		return "failed"
	}
	return "completed"
}
