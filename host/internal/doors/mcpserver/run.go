package mcpserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/cells"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// start runs a call as a job. The call has the principal and the other values of ctx.
func (n *node) start(ctx context.Context, c *client, in invocation) (*mcptool.Job, error) {
	req, err := requestOf(c, in)
	if err != nil {
		return nil, err
	}
	spec := mcptool.JobSpec{ID: cmp.Or(in.task, in.seed, rand.Text()), Owner: c.owner(), Tool: in.tool.Name, Pool: in.tool.Pool, Task: in.task != ""}
	spec.Session = c.principal.Own(string(req.Session))
	spec.KeepsResult = in.hasOwnKey && n.stdio != nil // That door can't ask whether the key still means the task's call.
	if in.hasOwnKey || (in.key != "" && in.task == "") {
		spec.Call = digest(spec.Owner, in.key, req.Pool, req.Tool, string(req.Session), canonical(in.arguments))
	}
	if c.principal.IsBearer() { // Calls can outlast their requests, so the listener's count misses them.
		spec.Limit = c.principal.MaxRequests
	}
	return n.jobs.Start(ctx, spec, func(ctx context.Context, job *mcptool.Job) *mcptool.End {
		req.Metadata[toolhints.AddressKey] = n.addressOf(job, c, in)
		if req.Named && n.stdio == nil { // Over HTTP, a request ends alike for a cancel and for a lost connection.
			ctx = callerloss.With(ctx, func() bool { return true })
		}
		if toolhints.Of(in.tool.Tool).Task {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, n.longTimeout())
			defer cancel()
		}
		if job.Call != "" && c.abilities != "" {
			var mirroring sync.WaitGroup
			defer mirroring.Wait()
			untilEnd, stop := context.WithCancel(ctx)
			defer stop()
			mirroring.Go(func() { n.mirrorQuestions(untilEnd, c, job, in.tool) })
		}
		run := jobs.Door(n.Host.Run)
		if job.Task && n.stdio == nil {
			run = detached(run, in.starts)
		}
		payload, err := n.runInTurn(ctx, withSecondTries(run, in), job, in.tool.Tool, req)
		if err != nil {
			return mcptool.Failed(withSessionHint(req, explainEnded(req, n.replaceExpired(ctx, c, req, err))))
		}
		return &mcptool.End{Payload: payload}
	})
}

// withSecondTries lets a call go on that is refused for a reason which a model can't help. A task with its
// client's key has one try, because its id has the digest of its call.
func withSecondTries(door jobs.Door, in invocation) jobs.Door {
	if in.hasOwnKey {
		return door
	}
	if in.session != "" {
		door = withCompanion(door)
	}
	return withParsedTexts(door, in)
}

// withParsedTexts repeats a refused call that has an object or a list as a text with its JSON. The text is tried
// first, because a validator may take texts that the schema doesn't mention.
func withParsedTexts(door jobs.Door, in invocation) jobs.Door {
	return func(ctx context.Context, req driver.Request, each func(driver.Message) error) error {
		err := door(ctx, req, each)
		isRepeat := req.Named && isRefusal(err, errdefs.Conflict) // The key may belong to an earlier second try.
		if !isRepeat && !isRefusal(err, errdefs.InvalidArguments) {
			return err
		}
		parsed := mcptool.WithoutJSONTexts(in.tool.Tool, in.arguments)
		if parsed == nil {
			return err
		}
		req.Payload, err = jsontool.Arguments(parsed)
		if err != nil {
			return err
		}
		return door(ctx, req, each)
	}
}

// isRefusal reports whether a call has failed for a reason, and before its tool began.
func isRefusal(err error, reason errdefs.Reason) bool {
	return errdefs.ReasonOf(err) == reason && !errdefs.MayHaveRun(err) && !errdefs.Of(err).Ran
}

// longTimeout is the deadline of a tool that is marked as a task.
func (n *node) longTimeout() time.Duration {
	const year = 365 * 24 * time.Hour
	return min(max(n.Knobs.CallTimeout, n.Knobs.StreamTimeout), year)
}

func requestOf(c *client, in invocation) (req driver.Request, err error) {
	req = driver.Request{
		Tool: in.tool.Name, Pool: in.tool.Pool, Session: in.session, MustExist: in.mustExist, Declared: true, RequiresInput: true, Metadata: map[string]string{},
		CallID: in.key, Named: in.key != "", Resumable: in.task != "",
	}
	if req.Session == "" && c.session != nil && req.Pool != "" { // A host tool has no pool, and so no session.
		req.Session = c.session.hostSession(req.Pool)
		req.Concurrent = true // MCP clients call several tools at once.
	}
	if in.isToolCall && !req.Named && !req.Resumable && !mcptool.ShowsMedia(in.tool.Tool) {
		req.Form = driver.FormJSON
	}
	if parent, ok := c.meta["traceparent"].(string); ok {
		req.Metadata["traceparent"] = parent
	}
	req.Payload, err = jsontool.Arguments(in.arguments)
	return req, err
}

// runInTurn makes a call, and queues it again while it waits behind its client's other calls.
func (n *node) runInTurn(ctx context.Context, run jobs.Door, job *mcptool.Job, tool driver.Tool, req driver.Request) (payload []byte, err error) {
	began := time.Now()
	for {
		attempt, cancel := n.boundAttempt(ctx, job, tool, req)
		err = run(attempt, req, func(m driver.Message) error {
			if p := m.Progress; p != nil {
				job.Note(mcptool.Note{Progress: &driver.Progress{Done: tooltypes.Finite(p.Done), Total: tooltypes.Finite(p.Total), Message: p.Message}})
			}
			if m.Last {
				payload = m.Payload
			}
			return nil
		})
		cancel()
		neverRan := isRefusal(err, errdefs.QueueTimeout)
		if neverRan && n.jobs.GiveWay(req.Pool) {
			told := *errdefs.Of(err)
			told.Hint = "a tool keeps its slot while it waits for an MCP client's answer; give the pool more workers or slots"
			err = &told
		}
		if !neverRan || req.Pool == "" || ctx.Err() != nil || time.Since(began) >= n.patience(job) {
			return payload, err
		}
	}
}

// boundAttempt gives a call on the command's own host the time of the client's other calls too. An adapter with batches
// takes more calls than it has slots, so a call may wait in its worker, where its deadline is running.
func (n *node) boundAttempt(ctx context.Context, job *mcptool.Job, tool driver.Tool, req driver.Request) (context.Context, context.CancelFunc) {
	calls := n.jobs.Count(job.Owner)
	if _, hasDeadline := ctx.Deadline(); hasDeadline || !n.OwnsHost || calls < 2 {
		return ctx, func() {}
	}
	if req.Tool == cells.Tool && toolhints.Of(tool).Cell && cells.AskedTime(req) > 0 { // The host gives it that time.
		return ctx, func() {}
	}
	each := min(n.Knobs.CallTimeout, n.longTimeout())
	return context.WithTimeout(ctx, each*time.Duration(min(calls, int64(n.longTimeout()/max(each, 1)))))
}

// detached returns the door for one call that goes on when ctx ends. An upgrade passes that call on, even
// from the queue. starts must have room for one value, which is that of the first try.
func detached(door jobs.Door, starts chan<- *jobs.State) jobs.Door {
	var telling sync.Once
	return func(ctx context.Context, req driver.Request, each func(driver.Message) error) error {
		deadline, _ := ctx.Deadline()
		// The client may have the task's id already, so the end of this process mustn't keep the call from starting.
		starting, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
		defer cancel()
		state, err := door.Start(starting, req)
		if err != nil {
			telling.Do(func() { starts <- nil })
			return err
		}
		telling.Do(func() { starts <- &state })
		return door.Read(ctx, state, 0, each)
	}
}

// patience is how long a call may wait for a slot beyond queue_timeout. That knob still sheds the load
// that other callers cause over HTTP.
func (n *node) patience(job *mcptool.Job) time.Duration {
	switch {
	case n.stdio != nil:
		return n.longTimeout()
	case job.Task: // Its host lets it wait until its deadline.
	case n.jobs.Count(job.Owner) > 1:
		return n.Knobs.CallTimeout
	}
	return 0
}

// replaceExpired lets a client go on when its pool refuses the client's own session as expired. The
// client hasn't chosen that id, so it can't choose another. It gets the error once.
func (n *node) replaceExpired(ctx context.Context, c *client, req driver.Request, err error) error {
	isOwn := req.Concurrent
	if !isOwn || errdefs.ReasonOf(err) != errdefs.SessionExpired || !mayBeAbout(err, req.Session) {
		return err
	}
	generation := c.session.snapshot().Pools[req.Pool]
	if hostSessionID(c.session.id, req.Pool, generation) == req.Session {
		n.changeEverywhere(ctx, c.session, change{Pools: map[string]int{req.Pool: generation + 1}})
	}
	told := *errdefs.Of(err)
	told.Hint = "what this client's session held is gone; its next call begins a new session"
	return &told
}

// mayBeAbout reports false for the error of another session, which a tool or a hook has passed on.
func mayBeAbout(err error, id driver.SessionID) bool {
	e := errdefs.Of(err)
	if e.Ran || e.Origin == errdefs.OriginHook {
		return false
	}
	// The message of a refusal names the session, or shortens a long name with "…".
	return strings.Contains(e.Message, string(id)) || strings.Contains(e.Message, "…")
}
