package calllog

import (
	"cmp"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/conceal"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The lengths of a record's texts, in bytes.
const (
	maxName    = 512 // An id has 256 bytes and a prefix. Erase needs a session's id whole.
	maxMessage = 2 << 10
	maxDetail  = 8 << 10
)

// Call is a call that has ended.
type Call struct {
	Where     errdefs.Where
	Identity  string // as in driver.Request
	QueueName string
	IsJob     bool  // Where.Call is the id of a stored job
	Err       error // nil: the call has succeeded

	Queue, Tool, Checkpoint time.Duration
}

type record = snakepitv1.CallRecord

// recordOf copies what it needs of a call. The texts stay twice as long as they may be, until hideSecrets has seen them.
func recordOf(c *Call, now time.Time) *record {
	name := func(text string) string { return names.Abridge(text, maxName) }
	who := identity.Decode(c.Identity)
	r := &record{
		At: timestamppb.New(now), Pool: name(c.Where.Pool), Tool: name(c.Where.Tool), Session: name(c.Where.Session),
		Id: name(c.Where.Call), Job: c.IsJob, Worker: name(c.Where.Worker),
		Identity: name(cmp.Or(who.Name, who.Kind, "local")), QueueName: name(c.QueueName),
		QueueUs: micros(c.Queue), ToolUs: micros(c.Tool), CheckpointUs: micros(c.Checkpoint),
	}
	if c.Err == nil {
		return r
	}
	e := errdefs.Of(c.Err)
	detail := e.Hint
	if x := e.Exception; x != nil {
		r.Exception, detail = name(x.Type), cmp.Or(x.Traceback, detail)
	}
	r.Reason = name(string(cmp.Or(e.Reason, errdefs.Internal)))
	r.Message, r.Detail = names.Abridge(e.Message, 2*maxMessage), names.Abridge(detail, 2*maxDetail)
	if e.Reason == errdefs.InvalidArguments && e.Path != "" { // Its texts may quote the argument at that path.
		r.Message, r.Detail = name(e.Path), ""
	}
	if e.IsPrivate() {
		r.ErrorId = conceal.IDOf(cmp.Or(e.Where.Call, c.Where.Call))
	}
	return r
}

// hideSecrets redacts the texts before it gives them their final length, since half a secret wouldn't be recognized.
func hideSecrets(r *record, redact func(name, value string) string) {
	r.Message = names.Abridge(redact("", r.GetMessage()), maxMessage)
	r.Detail = names.Abridge(redact("", r.GetDetail()), maxDetail)
}

func hasFailed(r *record) bool { return r.GetReason() != "" }

func microsOf(r *record) uint64 { return r.GetQueueUs() + r.GetToolUs() + r.GetCheckpointUs() }

func micros(d time.Duration) uint64 { return uint64(max(d, 0) / time.Microsecond) }

func newestFirst(a, b *record) int { return b.GetAt().AsTime().Compare(a.GetAt().AsTime()) }

func slowestFirst(a, b *record) int { return cmp.Compare(microsOf(b), microsOf(a)) }

// isNamed reports whether an id is name, with or without a caller's prefix.
func isNamed(id, name string) bool { return id == name || strings.HasSuffix(id, "/"+name) }
