package rpc

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"sync"

	"github.com/snakepit-go/snakepit/host"
)

// A client's function may call the host back. Each call to it has a name, which the client
// sends along with the calls that the function makes. By that name the host finds the calls
// in which the new calls are nested. Nobody can guess the name, and it's worth nothing once the
// function's call has ended.

// servedClients finds the running call that a client names.
type servedClients struct {
	bySecret sync.Map // string to *servedCalls
}

// servedCalls are the running calls of one client's functions.
type servedCalls struct {
	secret string // begins the names of the calls

	mu      sync.Mutex                 // guards running
	running map[uint64]context.Context // by the call's id on the client's stream
}

// serve prepares the calls of a client that has connected. Call remove when the client is gone.
func (s *servedClients) serve(c *servedCalls) (remove func()) {
	c.secret = rand.Text()
	c.running = map[uint64]context.Context{}
	s.bySecret.Store(c.secret, c)
	return func() { s.bySecret.Delete(c.secret) }
}

// within returns ctx for a call that names parent. If no call of that name is running, ctx
// stays as it is.
func (s *servedClients) within(ctx context.Context, parent string) context.Context {
	secret, id, ok := strings.Cut(parent, "-")
	if !ok {
		return ctx
	}
	c, ok := s.bySecret.Load(secret)
	if !ok {
		return ctx
	}
	if tool := c.(*servedCalls).find(id); tool != nil { //nolint:errcheck,forcetypeassert // it has no other type
		return host.WithCallOf(ctx, tool)
	}
	return ctx
}

// begin names a call, whose context is ctx.
func (c *servedCalls) begin(ctx context.Context, id uint64) (name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running[id] = ctx //nolint:fatcontext // each call has its own, and end drops it
	return c.secret + "-" + strconv.FormatUint(id, 10)
}

func (c *servedCalls) end(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.running, id)
}

// find gives the context of a running call; nil: there's none.
func (c *servedCalls) find(name string) context.Context {
	id, err := strconv.ParseUint(name, 10, 64)
	if err != nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.running[id]
}
