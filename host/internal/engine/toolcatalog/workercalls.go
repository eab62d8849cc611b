package toolcatalog

import (
	"bytes"
	"context"
	"iter"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/toolfunc"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Exposes reports whether workers may call a tool of this node by this name.
func (t *HostTools) Exposes(name string) bool {
	tool := t.Find(name)
	return tool != nil && tool.Exposed
}

// Serve runs an exposed tool for a worker. If the tool hasn't begun, another node may take the call.
func (t *HostTools) Serve(ctx context.Context, name string, args []byte) (result []byte, hasBegun bool, err error) {
	tool, err := t.claim(name)
	if err != nil {
		return nil, false, err
	}
	defer t.unclaim()
	result, err = t.run(ctx, tool, args)
	return result, !tool.HasNotBegun(err), err
}

// ServePeer is Serve for a worker of another node. That node would try the next node after a refusal, so
// the refusal of a call that the tool has made itself says that the tool may have run.
func (t *HostTools) ServePeer(ctx context.Context, name string, args []byte) ([]byte, error) {
	result, hasBegun, err := t.Serve(ctx, name, args)
	if hasBegun && err != nil && calls.MayTryNextNode(err) {
		err = calls.HasBegun(err)
	}
	return result, err
}

// claim finds an exposed tool and takes one of the running places, which unclaim gives
// back. A call beyond the limit is refused and not queued, because a tool that waits for
// another tool could hold the place that the other tool needs.
func (t *HostTools) claim(name string) (*HostTool, error) {
	if err := names.CheckTool(name); err != nil {
		return nil, err
	}
	tool := t.Find(name)
	if tool == nil || !tool.Exposed {
		return nil, hostToolNotFound(name, t.CallableNames())
	}
	select {
	case t.running <- struct{}{}:
		return tool, nil
	default:
		return nil, errdefs.New(errdefs.QueueFull, "%d host tools run already", cap(t.running))
	}
}

// hostToolNotFound is the error for a function that no Go program offers, as in a trial of an
// adapter without its program.
func hostToolNotFound(name string, known iter.Seq[string]) error {
	e := errdefs.New(errdefs.ToolNotFound, "no host tool %s: that is a function which a Go program offers, with snakepit.Handle", name)
	e.Hint = nearest.Hint(name, known)
	if e.Hint == "" {
		e.Hint = "in a trial without that program, `snakepit call --host-tool " + name + "=JSON` answers in its place"
	}
	return e
}

func (t *HostTools) unclaim() { <-t.running }

// run calls the function for a caller that waits.
func (t *HostTools) run(ctx context.Context, tool *HostTool, args []byte) (result []byte, err error) {
	f := t.Function(tool)
	if driver.IsReserved(tool.Name) { // the engine's own code needs no goroutine of its own
		f.RunHere(ctx, args, func(r []byte, e error) { result, err = r, e })
		return result, err
	}
	return f.Run(identity.WithSession(ctx, string(callerSession(ctx))), args)
}

// callerSession returns the session of the innermost call that ctx is nested in.
func callerSession(ctx context.Context) driver.SessionID {
	if chain := pool.LineageOf(ctx).Ancestors(); len(chain) > 0 {
		return chain[0]
	}
	return ""
}

// Function returns the runner of a tool.
func (t *HostTools) Function(tool *HostTool) toolfunc.Function {
	return toolfunc.Function{Tool: tool.Name, Func: tool.Func, Log: t.log.Error}
}

// list is the function of ListTool: it returns a list of maps with name, description and
// input_schema.
func (t *HostTools) list(context.Context, []byte) ([]byte, error) {
	return t.ListOf(func(string) bool { return true })
}

// ListOf is list for the tools whose names are wanted.
func (t *HostTools) ListOf(isWanted func(name string) bool) ([]byte, error) {
	type entry struct {
		Name        string `msgpack:"name"`
		Description string `msgpack:"description"`
		InputSchema string `msgpack:"input_schema"`
	}
	entries := []entry{}
	for _, x := range t.callable() {
		if isWanted(x.Name) {
			entries = append(entries, entry{x.Name, x.Description, x.InputSchema})
		}
	}
	var out bytes.Buffer
	err := msgpack.NewEncoder(&out).Encode(entries)
	return out.Bytes(), err
}

// callable lists the host tools that workers may call, on this node and others, each name
// once.
func (t *HostTools) callable() []driver.OfferedTool {
	var list []driver.OfferedTool
	known := map[string]bool{}
	for _, x := range t.exposed() {
		list = append(list, driver.OfferedTool{Tool: x.Tool, Exposed: true})
		known[x.Name] = true
	}
	for _, x := range t.others.All() {
		if x.Pool == "" && x.Exposed && !known[x.Name] {
			list = append(list, x.OfferedTool)
			known[x.Name] = true
		}
	}
	Sort(list)
	return slices.DeleteFunc(list, IsRelay)
}

// CallableNames gives the names of the host tools that workers may call, sorted.
func (t *HostTools) CallableNames() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, x := range t.callable() {
			if !yield(x.Name) {
				return
			}
		}
	}
}
