package cli

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// foundCalls is what `calls` prints.
type foundCalls struct {
	Calls   []foundCall    `json:"calls" doc:"the first records that fit"`
	Total   int            `json:"total" doc:"how many records fit"`
	Dropped []droppedCalls `json:"dropped" doc:"the records that nodes have dropped, and that might have fitted"`
	Missing []missingNode  `json:"missing" doc:"the nodes whose records the list lacks"`
}

type foundCall struct {
	At         time.Time `json:"at" doc:"when the call ended"`
	Node       string    `json:"node" doc:"the node that has the record"`
	Pool       string    `json:"pool,omitempty" doc:"the tool's pool"`
	Tool       string    `json:"tool" doc:"the tool"`
	Identity   string    `json:"identity" doc:"who has made the call; local is the host's own user or program"`
	QueueName  string    `json:"queue_name,omitempty" doc:"the call's queue name"`
	Session    string    `json:"session,omitempty" doc:"the call's session"`
	ID         string    `json:"id" doc:"the id of the call, or of the job"`
	IsJob      bool      `json:"job,omitempty" doc:"the call is an attempt of a stored job, and all of its time counts as the tool's"`
	Worker     string    `json:"worker,omitempty" doc:"the worker that had the call"`
	Reason     string    `json:"reason,omitempty" doc:"the error's reason; absent if the call has succeeded"`
	Message    string    `json:"message,omitempty" doc:"the error's text"`
	Detail     string    `json:"detail,omitempty" doc:"the error's traceback, or else its hint"`
	ErrorID    string    `json:"error_id,omitempty" doc:"the id that a caller gets in the place of the text"`
	Queue      float64   `json:"queue_seconds" doc:"the time until a worker had the call"`
	InTool     float64   `json:"tool_seconds" doc:"the time in the tool"`
	Checkpoint float64   `json:"checkpoint_seconds" doc:"the time for the checkpoint of the session's memory"`
}

type droppedCalls struct {
	Node   string    `json:"node" doc:"the node"`
	Cause  string    `json:"cause" doc:"full or damaged"`
	Pool   string    `json:"pool,omitempty" doc:"their pool"`
	Tool   string    `json:"tool,omitempty" doc:"their tool; absent if they are of various kinds"`
	Reason string    `json:"reason,omitempty" doc:"their reason"`
	Count  uint64    `json:"count" doc:"how many records; after damage, at least so many"`
	First  time.Time `json:"first_at,omitzero" doc:"when the first of those calls ended"`
	Last   time.Time `json:"last_at" doc:"when the last of those calls ended, or when the damage was found"`
}

type missingNode struct {
	Node string `json:"node" doc:"the node's name"`
	Why  string `json:"why" doc:"why the node has given no records"`
}

func foundCallsOf(w *snakepitv1.FindCallsResponse) foundCalls {
	found := foundCalls{Calls: []foundCall{}, Total: int(w.GetTotal()), Dropped: []droppedCalls{}, Missing: []missingNode{}}
	for _, r := range w.GetCalls() {
		found.Calls = append(found.Calls, foundCallOf(r))
	}
	for _, d := range w.GetDropped() {
		dropped := droppedCalls{
			Node: d.GetNode(), Cause: d.GetCause(), Pool: d.GetPool(), Tool: d.GetTool(), Reason: d.GetReason(), Count: d.GetCount(), Last: d.GetLastAt().AsTime(),
		}
		if d.GetFirstAt() != nil {
			dropped.First = d.GetFirstAt().AsTime()
		}
		found.Dropped = append(found.Dropped, dropped)
	}
	for _, m := range w.GetMissing() {
		found.Missing = append(found.Missing, missingNode{m.GetNode(), m.GetWhy()})
	}
	return found
}

func foundCallOf(r *snakepitv1.CallRecord) foundCall {
	return foundCall{
		At: r.GetAt().AsTime(), Node: r.GetNode(), Pool: r.GetPool(), Tool: r.GetTool(), Identity: r.GetIdentity(), QueueName: r.GetQueueName(),
		Session: r.GetSession(), ID: r.GetId(), IsJob: r.GetJob(), Worker: r.GetWorker(),
		Reason: r.GetReason(), Message: r.GetMessage(), Detail: r.GetDetail(), ErrorID: r.GetErrorId(),
		Queue: errdefs.Duration(r.GetQueueUs()).Seconds(), InTool: errdefs.Duration(r.GetToolUs()).Seconds(),
		Checkpoint: errdefs.Duration(r.GetCheckpointUs()).Seconds(),
	}
}

func (f foundCalls) rows() [][]string {
	rows := [][]string{{"TIME", "TOOL", "IDENTITY", "SESSION", "ID", "TOOK", "ERROR"}}
	for _, c := range f.Calls {
		rows = append(rows, []string{
			c.At.Local().Format(time.DateTime), c.Tool, c.Identity, cmp.Or(c.Session, "-"), c.ID,
			output.Span(c.Queue + c.InTool + c.Checkpoint), cmp.Or(output.Clip(c.errorText()), "-"),
		})
	}
	return rows
}

// text has each record whole. Further lines of a text are indented, so that no text can pose as a field.
func (f foundCalls) text() string {
	var b strings.Builder
	for i, c := range f.Calls {
		if i > 0 {
			b.WriteString("\n")
		}
		took := fmt.Sprintf("%s in the queue, %s in the tool, %s for the checkpoint", output.Span(c.Queue), output.Span(c.InTool), output.Span(c.Checkpoint))
		for _, field := range [][2]string{
			{"time", c.At.Local().Format(time.DateTime)},
			{"id", c.ID},
			{"tool", c.Tool},
			{"pool", c.Pool},
			{"identity", c.Identity},
			{"queue name", c.QueueName},
			{"session", c.Session},
			{"node", c.Node},
			{"worker", c.Worker},
			{"took", took},
			{"error id", c.ErrorID},
			{"error", c.errorText()},
			{"detail", strings.TrimSpace(c.Detail)},
		} {
			label := field[0]
			for line := range strings.Lines(field[1]) {
				fmt.Fprintf(&b, "%-10s  %s\n", label, strings.TrimSuffix(line, "\n"))
				label = ""
			}
		}
	}
	return b.String()
}

func (c foundCall) errorText() string {
	if c.Reason == "" {
		return ""
	}
	return c.Reason + ": " + c.Message
}

// notes says what the list lacks.
func (f foundCalls) notes() (notes []string) {
	if f.Total == 0 {
		notes = append(notes, "no record fits")
	} else if f.Total > len(f.Calls) {
		notes = append(notes, fmt.Sprintf("these are %d of %d records; narrow the search, or raise --limit", len(f.Calls), f.Total))
	}
	for _, m := range f.Missing {
		notes = append(notes, fmt.Sprintf("node %s %s, so its records are missing here", m.Node, m.Why))
	}
	for _, d := range f.Dropped {
		notes = append(notes, d.note())
	}
	return notes
}

func (d droppedCalls) note() string {
	last := d.Last.Local().Format(time.DateTime)
	if d.Cause == "damaged" {
		return fmt.Sprintf("node %s has lost damaged records from before %s: at least %d", d.Node, last, d.Count)
	}
	kind := "various calls"
	if d.Tool != "" {
		kind = fmt.Sprintf("%s (%s)", d.Tool, cmp.Or(d.Reason, "slow"))
	}
	return fmt.Sprintf("node %s had no room for records of %s from %s to %s: %d dropped", d.Node, kind, d.First.Local().Format(time.DateTime), last, d.Count)
}
