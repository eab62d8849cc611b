package mcpserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

const (
	peerTimeout = 2 * time.Second  // for a message that another node answers at once
	remoteWait  = 10 * time.Second // for the news that another node follows
	maxQuestion = 1 << 20
)

// message is what a relay gets: from a worker for its client, or from the node that has a client's request.
// Each message names its subject by a secret.
type message struct {
	Secret   string            `json:"secret,omitempty"` // of the job of a note or a question
	Note     *mcptool.Note     `json:"note,omitempty"`
	Question *mcptool.Question `json:"question,omitempty"`

	Visit *mcptool.Visit `json:"visit,omitempty"`
	Call  string         `json:"call,omitempty"` // asks for the jobs of a call with a key

	Session string `json:"session,omitempty"`
	Change  change `json:"change,omitzero"`
	Watches bool   `json:"watches,omitempty"` // an earlier process asks for the session's cancels
}

// reply is empty if the node doesn't know a message's subject.
type reply struct {
	Answer  *mcptool.Answer `json:"answer,omitempty"`
	News    *mcptool.News   `json:"news,omitempty"`
	Cancels []string        `json:"cancels,omitempty"`
	Jobs    []string        `json:"jobs,omitempty"`
	Session *change         `json:"session,omitempty"` // brings a new session to the state of this node's
}

// envelope is the arguments and the result of a relay.
type envelope struct {
	JSON []byte `json:"json"`
}

func seal(value any) ([]byte, error) { return values.Encode(envelope{encode(value)}) }

func unseal(payload []byte, value any) error {
	var e envelope
	if err := values.Decode(payload, &e); err != nil {
		return err
	}
	return json.Unmarshal(e.JSON, value)
}

// offerRelay offers the host tool by which workers and other nodes reach this node. If the host refuses
// it, clients get no log, and a tool's question fails with that reason.
func (n *node) offerRelay(ctx context.Context, name string) {
	tool := snakepit.HostTool{Name: name, Description: "Internal: passes messages to MCP clients.", Func: n.serveRelay}
	if n.Host.Offer(ctx, tool) == nil {
		n.relay = tool.Name
	}
}

// addressOf returns the value of toolhints.AddressKey: the relay, the job's secret, the log's level and the client's
// abilities. snakepit/_api/mcpclient.py reads it.
func (n *node) addressOf(job *mcptool.Job, c *client, in invocation) string {
	level, can := c.logLevel(), c.abilities
	if job.Task || !readsLog(n.Knobs.MCPLog, c.principal) {
		level = ""
	}
	if in.asksNothing {
		can = ""
	}
	return strings.Join([]string{strings.TrimPrefix(n.relay, toolhints.RelayPrefix), job.Secret, level, can}, ",")
}

// readsLog applies the knob mcp_log.
func readsLog(knob string, p *access.Principal) bool {
	return knob == "all" || (knob == "operators" && p.Has(access.Operate))
}

func (n *node) serveRelay(ctx context.Context, args []byte) ([]byte, error) {
	var m message
	if err := unseal(args, &m); err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidArguments, err, "the message for an MCP client")
	}
	switch {
	case m.Visit != nil:
		ctx, cancel := context.WithTimeout(ctx, remoteWait)
		defer cancel()
		return seal(reply{News: n.jobs.Visit(ctx, *m.Visit)})
	case m.Call != "":
		return seal(reply{Jobs: n.jobs.OfCall(m.Call)})
	case m.Watches:
		var r reply
		if s, _ := n.sessions.find(m.Session); s != nil {
			r.Cancels = s.watch()
		}
		return seal(r)
	case m.Session != "":
		return seal(reply{Session: n.sessions.apply(m.Session, m.Change)})
	}
	answer := n.serveWorker(ctx, m)
	if ctx.Err() != nil {
		return nil, errdefs.Ended(ctx, "while the client was asked")
	}
	return seal(reply{Answer: &answer})
}

func (n *node) serveWorker(ctx context.Context, m message) mcptool.Answer {
	job := n.jobs.OfSecret(m.Secret)
	switch {
	case job == nil:
		return mcptool.Answer{Failure: "the connection to the client has ended"}
	case m.Note != nil:
		job.Note(*m.Note)
		return mcptool.Answer{}
	case m.Question == nil || len(m.Question.Params) > maxQuestion:
		return mcptool.Answer{Failure: "a question has at most 1 MiB"}
	}
	answer := n.jobs.Ask(ctx, job, *m.Question)
	if err := checkForm(*m.Question, answer); err != nil {
		return mcptool.Answer{Failure: fmt.Sprintf("its answer doesn't fit the form: %.1000s", mcptool.Misfit(err))}
	}
	return answer
}

// checkForm checks an accepted elicitation against its schema.
func checkForm(q mcptool.Question, answer mcptool.Answer) error {
	if q.Method != "elicitation/create" || answer.Failure != "" {
		return nil
	}
	var form struct {
		Schema jsonschema.Schema `json:"requestedSchema"`
	}
	var result mcp.ElicitResult
	if err := errors.Join(json.Unmarshal(q.Params, &form), json.Unmarshal(answer.Result, &result)); err != nil || result.Action != "accept" {
		return err
	}
	resolved, err := form.Schema.Resolve(nil)
	if err != nil {
		return err
	}
	return resolved.Validate(result.Content)
}

// send calls the relay of another node. A node that can't be reached knows nothing.
func (n *node) send(ctx context.Context, relay string, m message) (r reply) {
	payload, err := seal(m)
	if err == nil {
		err = n.Host.Run(access.With(ctx, access.Trusted()), driver.Request{Tool: relay, Payload: payload}, func(got driver.Message) error {
			return unseal(got.Payload, &r)
		})
	}
	if err != nil {
		return reply{}
	}
	return r
}

// broadcast sends a message to all other nodes that serve HTTP, and returns their replies by relay. Only
// one node has a job, so a reply with news ends the wait for the others.
func (n *node) broadcast(ctx context.Context, m message) map[string]reply {
	if n.Cluster == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	var sending sync.WaitGroup
	var mu sync.Mutex // guards replies
	replies := map[string]reply{}
	for _, relay := range n.Cluster.Relays() {
		if relay == n.relay || !strings.HasPrefix(relay, toolhints.EndpointRelay) {
			continue
		}
		sending.Go(func() {
			r := n.send(ctx, relay, m)
			if r.News != nil {
				cancel()
			}
			mu.Lock()
			defer mu.Unlock()
			replies[relay] = r
		})
	}
	sending.Wait()
	return replies
}
