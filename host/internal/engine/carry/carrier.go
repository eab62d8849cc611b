package carry

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// idPrefix begins the ids that a carrier gives to calls.
const idPrefix = "http-"

// Engine is what a carrier needs of its own process's engine.
type Engine interface {
	// Open is host.Open without a carrier.
	Open(ctx context.Context, r driver.Request) (Leg, error)
	NewCallID() string
	// ResumeWait is how long a call waits for the next host; zero: calls end with their host.
	ResumeWait() time.Duration
}

// Leg is the part of a call that one host runs.
type Leg interface {
	Recv(ctx context.Context) (driver.Message, error)
	Send(ctx context.Context, payload []byte) error
	CloseSend() error
	Place() driver.Place
	Close()
}

// ownLeg is a leg that this process's engine runs.
type ownLeg interface {
	IsRunning() bool
	IsResumable() bool
	NeedsHost() bool
}

// Carrier has the running calls and requests of one process's HTTP listener.
type Carrier struct {
	socket    string   // where each later host runs Serve
	calls     sync.Map // the set of *Call
	requests  atomic.Int64
	hold      atomic.Pointer[hold] // nil: nothing is held back
	left      chan struct{}        // closed when new calls go to the next host
	finishing atomic.Bool          // new calls are refused

	fragile   sync.Map // the set of FragileTools
	abandoned sync.Map // the set of *Call whose callers have left, and which the next host may still run
}

// hold keeps new work from beginning. It isn't changed once it's stored.
type hold struct {
	tools  map[string]bool // nil: all calls and requests
	lifted chan struct{}
}

// New makes a carrier that reaches later hosts at a Unix socket.
func New(socket string) *Carrier { return &Carrier{socket: socket, left: make(chan struct{})} }

type key struct{}

// With returns a context whose calls go through a carrier; with nil, through none.
func With(ctx context.Context, c *Carrier) context.Context { return context.WithValue(ctx, key{}, c) }

// Of returns what [With] has stored, or nil.
func Of(ctx context.Context) *Carrier {
	c, _ := ctx.Value(key{}).(*Carrier)
	return c
}

// HasMade reports whether a call's id is one that a carrier has made.
func HasMade(id string) bool { return strings.HasPrefix(id, idPrefix) }

// Left is closed once this process's engine takes no new work.
func (c *Carrier) Left() <-chan struct{} { return c.left }

// HasLeft reports whether Left is closed.
func (c *Carrier) HasLeft() bool {
	select {
	case <-c.left:
		return true
	default:
		return false
	}
}

// EnterRequest keeps the engine from leaving until LeaveRequest, for a request that isn't a call. It
// blocks while the engine is about to leave. It reports false if the engine has left.
func (c *Carrier) EnterRequest() bool {
	for {
		// The count comes first. So either Settle sees the request, or the request sees the hold.
		c.requests.Add(1)
		h := c.hold.Load()
		if c.HasLeft() {
			c.LeaveRequest()
			return false
		}
		if h == nil || h.tools != nil {
			return true
		}
		c.LeaveRequest()
		<-h.lifted
	}
}

// LeaveRequest ends a request that EnterRequest has let in.
func (c *Carrier) LeaveRequest() { c.requests.Add(-1) }

// Running counts the calls that haven't ended.
func (c *Carrier) Running() (n int) {
	for range c.calls.Range {
		n++
	}
	return n
}

// awaitTurn blocks while a call is held back.
func (c *Carrier) awaitTurn(ctx context.Context, r driver.Request) error {
	if c.finishing.Load() {
		return driver.Draining()
	}
	for {
		h := c.hold.Load()
		if h == nil || (h.tools != nil && !h.tools[r.Tool]) {
			return nil
		}
		select {
		case <-h.lifted:
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while the host was upgraded")
		}
	}
}

// holdBack holds the calls of some tools, or with nil everything.
func (c *Carrier) holdBack(tools map[string]bool) {
	c.replaceHold(&hold{tools: tools, lifted: make(chan struct{})})
}

func (c *Carrier) replaceHold(next *hold) {
	if last := c.hold.Swap(next); last != nil {
		close(last.lifted)
	}
}

func members(set *sync.Map) (all []*Call) {
	for member := range set.Range {
		call, _ := member.(*Call)
		all = append(all, call)
	}
	return all
}
