package mcpserver

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// farewell is how long the server goes on telling its client why the host hasn't started.
const farewell = time.Second

// attach offers the relay and the tools to the client on standard input. With Config.Start, awaitHost does
// that, and the requests that need the host wait for it.
func (s *server) attach(ctx context.Context) (awaitHost func(context.Context) error) {
	offer := func() {
		s.offerRelay(ctx, toolhints.RelayPrefix+rand.Text())
		s.offer(ctx)
	}
	late := s.Start
	if late == nil {
		offer()
		return func(context.Context) error { return nil }
	}
	start := &hostStart{ended: make(chan struct{})}
	s.mcp.AddReceivingMiddleware(start.hold)
	s.mcp.AddSendingMiddleware(withoutChanges(func() bool { return s.hasChanged.Load() || start.isMissed.Load() || late.HasBuilt() }))
	return func(ctx context.Context) error {
		defer close(start.ended)
		start.err = late.Await(ctx)
		if start.err == nil {
			offer()
		}
		return start.err
	}
}

// withoutChanges drops the notifications of changed lists while isNews reports false. The releases sent none after a
// slow start, and a simple client takes the next line for its answer. After a build they did, since a client's
// list may have timed out by then.
func withoutChanges(isNews func() bool) mcp.Middleware {
	return func(next mcp.MethodHandler) mcp.MethodHandler {
		return func(ctx context.Context, method string, r mcp.Request) (mcp.Result, error) {
			if strings.HasSuffix(method, "/list_changed") && !isNews() {
				return nil, nil //nolint:nilnil // a notification has no result
			}
			return next(ctx, method, r)
		}
	}
}

// hostStart is the course of Config.Start.
type hostStart struct {
	ended chan struct{}
	err   error // set before ended is closed

	isMissed atomic.Bool // the client has given up a request that waited
}

// hold sets no deadline, because a build may take minutes and a client may list only once.
func (h *hostStart) hold(next mcp.MethodHandler) mcp.MethodHandler {
	withoutHost := []string{"initialize", "server/discover", "ping", "logging/setLevel", "subscriptions/listen"}
	return func(ctx context.Context, method string, r mcp.Request) (mcp.Result, error) {
		if slices.Contains(withoutHost, method) || strings.HasPrefix(method, "notifications/") {
			return next(ctx, method, r)
		}
		select {
		case <-h.ended:
		case <-ctx.Done():
			h.isMissed.Store(true)
			return nil, errdefs.Ended(ctx, "while the host was starting")
		}
		if h.err != nil {
			return nil, protocolError(mcptool.Failed(h.err))
		}
		return next(ctx, method, r)
	}
}
