package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/toolcatalog"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// HostTool is a Go function that can be called by name.
//
//nolint:revive // a Tool is what anybody offers; this one is the host's
type HostTool struct {
	driver.Tool
	Exposed bool // workers may call it; otherwise only Go callers can
	// Yields makes the host tool give way to a pool's tool of the same name: Offer fails with exists,
	// and calls that name no pool run the pool's tool. Without Yields they run the host tool.
	Yields bool
	// Returning says that the tool has been offered before, so Yields doesn't make Offer fail.
	Returning bool
	// Replica is the name that [Host.NewReplica] has given the client which offers the tool. Any number of clients may offer one
	// tool. If Func fails with [ErrNotBegun], another of them gets the call. Empty: the host's own program offers the tool.
	Replica string
	// Func runs the tool. Arguments and result are msgpack. It's called from any number of
	// goroutines, and must return soon after ctx ends, which ends with the call. Calls made
	// with ctx are nested: they share its deadline.
	//
	// Callers get an error of proto/errdefs as it is. For any other error, a panic or
	// runtime.Goexit they get "internal error" with an id, under which the host's log has the text.
	Func func(ctx context.Context, args []byte) ([]byte, error)
}

// ErrNotBegun is wrapped by the error of a client's function that hasn't begun its call.
var ErrNotBegun = toolcatalog.ErrNotBegun

// Offer makes a function callable as a host tool, until remove is called. It fails with
// exists when the name is taken by a host tool of which this is no replica; with invalid_tool_name; and with
// invalid_arguments.
//
// When a pool has a tool of the same name, now or later, calls that don't name the pool get
// the host tool, and the log says so. A tool that Yields leaves them to the pool's.
func (h *Host) Offer(tool HostTool) (remove func(), err error) {
	if err := h.resolver.checkNameIsFree(&tool); err != nil {
		return nil, err
	}
	if remove, err = h.tools.Offer(toolcatalog.HostTool(tool)); err != nil {
		return nil, err
	}
	for _, p := range h.pools.Serving() {
		if added := h.tools.Find(tool.Name); added != nil { // nil: it was removed already
			h.tools.NoteSameName(added, p)
		}
	}
	return remove, nil
}

// ServeTool implements [driver.ToolServer]. It runs an exposed host tool for a worker: on another
// node when this one has no such tool. Calls that the tool makes with its context share its
// deadline and may run while the host drains. A call that was taken over from an earlier host waits for
// a tool that isn't offered yet, until ResumeWait after the pools are ready.
func (h *Host) ServeTool(ctx context.Context, from driver.WorkerID, inv driver.Invocation) ([]byte, error) {
	ctx, cancel := until(ctx, inv.Deadline)
	defer cancel()
	h.handover.detaching.asked.Add(1)
	defer h.handover.detaching.answered.Add(1)
	h.handover.awaitOffer(ctx, inv)
	result, err := h.traceTool(ctx, h.callerLineage(from, inv), inv)
	if err != nil {
		return nil, errdefs.Locate(err, errdefs.Where{
			Node: h.cfg.Node, Worker: string(from), Session: string(inv.Session), Tool: names.Cut(inv.Tool), Call: inv.ID,
		})
	}
	return result, nil
}
