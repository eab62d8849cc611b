package mcpserver

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// startPoll is how often a request that waits for a pool looks again.
	startPoll = 100 * time.Millisecond
	// listWait is for how long of a pool's start a list waits that has other pools' tools already. A pool may load its model for
	// minutes, and clients are told when the list changes.
	listWait = 5 * time.Second
)

// list returns the host's tools, and reports whether they lack those of a pool that is starting.
func (s *server) list(ctx context.Context) (all []driver.OfferedTool, isStarting bool, err error) {
	// A pool may get ready between the two questions, so this one comes first.
	starting := s.Host.StartingPools(ctx)
	all, err = s.Host.Tools(ctx)
	starting = slices.DeleteFunc(starting, func(pool string) bool {
		return slices.ContainsFunc(all, func(t driver.OfferedTool) bool { return t.Pool != "" && (t.Pool == pool || pool == "") })
	})
	return all, len(starting) > 0, err
}

// withStarted holds a request back whose answer would lack the tools of a pool that starts. A client that
// lists once would keep that answer.
func (s *server) withStarted(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, r mcp.Request) (mcp.Result, error) {
		began := time.Now()
		for s.mustWait(method, r) {
			if time.Since(began) >= s.Knobs.CallTimeout {
				e := errdefs.New(errdefs.PoolStarting, "a pool is still starting, so its tools aren't known yet; this request has done nothing")
				e.Hint = "ask again"
				return nil, protocolError(mcptool.Failed(e))
			}
			select {
			case <-time.After(startPoll):
				s.offer(ctx)
			case <-ctx.Done():
				return nil, errdefs.Ended(ctx, "while a pool was starting")
			}
		}
		return next(ctx, method, r)
	}
}

func (s *server) mustWait(method string, r mcp.Request) bool {
	s.mu.Lock()
	since, isEmpty := s.startingSince, len(s.offered) == 0
	s.mu.Unlock()
	if since.IsZero() {
		return false
	}
	isEarly := time.Since(since) < min(listWait, s.Knobs.CallTimeout)
	if strings.HasSuffix(method, "/list") {
		return isEmpty || isEarly
	}
	// The pool that starts may have a more specific template for a URI.
	return !s.knowsSubjectOf(r) || (method == "resources/read" && isEarly)
}

// knowsSubjectOf reports false if a request names a tool, a prompt or a resource that isn't offered.
func (s *server) knowsSubjectOf(r mcp.Request) (isKnown bool) {
	switch p := r.GetParams().(type) {
	case *mcp.CallToolParamsRaw:
		isKnown = s.isOffered(toolhints.Tool, p.Name)
	case *mcp.GetPromptParams:
		isKnown = s.isOffered(toolhints.Prompt, p.Name)
	case *mcp.ReadResourceParams:
		isKnown = s.templateFor(p.URI) != nil
	case *mcp.CompleteParams:
		isKnown = p == nil || p.Ref == nil || s.isOffered(subjectOf(p.Ref))
	case *taskParams:
		id, isWellFormed := parseTaskID(p)
		isKnown = !isWellFormed || s.isOffered(toolhints.Tool, id.Tool)
	default:
		isKnown = true
	}
	return isKnown
}

func (s *server) isOffered(kind toolhints.Kind, name string) bool {
	_, found := s.find(kind, name)
	return found
}
