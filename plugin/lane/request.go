package lane

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Request is what opens a call.
type Request struct {
	ID          string            // the engine's name for the call, for logs and errors; at most 256 bytes
	Tool        string            // 1 to 64 bytes of [A-Za-z0-9][A-Za-z0-9_.-]*
	Session     string            // empty: none; at most 256 bytes
	Epoch       uint64            // of the session; zero: none
	Away        bool              // the callee isn't the session's home
	Payload     []byte            // the arguments; kept until they are written, so not to be changed
	Deadline    time.Time         // zero: none
	Stream      bool              // the caller takes chunks
	Input       bool              // the caller sends chunks
	Tables      bool              // the caller reads data frames as tables (proto/VALUES.md), not as maps
	Declared    bool              // the serializers that are only for JSON run too
	Form        snakepitv1.Form   // what the callee may answer in the place of a plain value
	Metadata    map[string]string // at most 16 entries and 4 KiB
	Early       time.Duration     // how long before Deadline the other side is to stop the call, so that its error arrives in time
	Over        func()            // called once when the call is over for the other side too; may be nil. It runs under the lane's lock, so it must be brief
	MorePayload [][]byte          // further parts of Payload; Open copies them
	// InPlace leaves a lent result in the arena until Message.Release. A call whose result isn't
	// received must be cancelled.
	InPlace bool
	// Revocable lets the lane take the call back while it waits in the worker behind others: after
	// Config.RevokeAfter, and when the lane ends. It has no effect on a call of several frames.
	Revocable   bool
	Keep        snakepitv1.Keep // why the call outlives the lane; zero: it doesn't
	Digest, Run uint64          // the worker keeps them with a named call
	Resume      bool            // the worker goes on with the kept call of this ID
	Began       time.Time       // for OpenCalls
	Parent      uint64          // the other side's call, by its number, during which this one is made; zero: none
	Identity    string          // who has made the call (proto/LANE.md)
	State       []byte          // the session's state (proto/LANE.md), of at most 8 KiB; nil: the callee has to ask
}

// Message is a chunk, a progress report, or the result of a call.
type Message struct {
	Payload  []byte
	Last     bool      // the result; no further message follows
	Borrowed bool      // the result came through the arena
	Release  func()    // set: Payload is still there, until this is called
	Progress *Progress // set: a progress report, with no payload
}

// Progress is how far a call has come. Only the newest counts.
type Progress struct {
	Done, Total float64 // in the tool's own unit; Total zero: unknown
	Message     string  // cut to 256 bytes
}

const (
	maxName          = 256
	maxProgress      = 256
	maxTimeout       = 365 * 24 * time.Hour
	maxTimeoutMicros = uint64(maxTimeout / time.Microsecond)
)

// check says what is wrong with a request, in either direction.
func (r *Request) check() *errdefs.Error {
	if err := names.CheckTool(r.Tool); err != nil {
		return err
	}
	switch {
	case len(r.Session) > maxName:
		return errdefs.New(errdefs.InvalidArguments, "the session id has %d bytes, but at most %d are allowed", len(r.Session), maxName)
	case len(r.ID) > maxName:
		return errdefs.New(errdefs.InvalidArguments, "the call id has %d bytes, but at most %d are allowed", len(r.ID), maxName)
	case len(r.Identity) > identity.MaxSize:
		return errdefs.New(errdefs.InvalidArguments, "the caller's name and claims have %d bytes, where at most %d are allowed", len(r.Identity), identity.MaxSize)
	}
	if !utf8.ValidString(r.Session) || !utf8.ValidString(r.ID) {
		return errdefs.New(errdefs.InvalidArguments, "the session id or call id isn't UTF-8")
	}
	return names.CheckMetadata(r.Metadata)
}

func (r *Request) size() int {
	size := len(r.Payload)
	for _, part := range r.MorePayload {
		size += len(part)
	}
	return size
}

func (r *Request) where() errdefs.Where {
	return errdefs.Where{Tool: r.Tool, Session: r.Session, Call: r.ID}
}

// requestOf reads a call frame; now is when it arrived.
func requestOf(c *snakepitv1.Call, now time.Time) Request {
	r := Request{
		ID: c.GetId(), Tool: c.GetTool(), Session: c.GetSession(), Epoch: c.GetEpoch(), Away: c.GetAway(), Stream: c.GetStream(), Input: c.GetInput(),
		Metadata: c.GetMetadata(), Parent: c.GetParent(), Tables: c.GetTables(), Declared: c.GetDeclared(), Identity: c.GetIdentity(),
	}
	if us := c.GetTimeoutUs(); us > 0 {
		r.Deadline = now.Add(time.Duration(min(us, maxTimeoutMicros)) * time.Microsecond) //nolint:gosec // bounded by the min
	}
	return r
}

// timeout is the time that the other side has, in microseconds; never zero for a
// deadline, since zero means none.
func (r *Request) timeout(now time.Time) uint64 {
	if r == nil || r.Deadline.IsZero() {
		return 0
	}
	return uint64(max(r.Deadline.Add(-r.Early).Sub(now).Microseconds(), 1))
}

func progressOf(p *snakepitv1.Progress) *Progress {
	return &Progress{Done: p.GetDone(), Total: p.GetTotal(), Message: cut(p.GetMessage(), maxProgress)}
}

// cut makes a text fit n bytes of UTF-8, without splitting a character.
func cut(s string, n int) string {
	if len(s) > n {
		for n > 0 && !utf8.RuneStart(s[n]) {
			n--
		}
		s = s[:n]
	}
	return strings.ToValidUTF8(s, "?")
}
