package host

import (
	"bytes"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/nearest"
	"github.com/snakepit-go/snakepit/host/toolfunc"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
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
	// Func runs the tool. Arguments and result are msgpack. It's called from any number of
	// goroutines, and must return soon after ctx ends, which ends with the call. Calls made
	// with ctx are nested: they share its deadline.
	//
	// Callers get an error of proto/errdefs as it is. For any other error, a panic or
	// runtime.Goexit they get "internal error" with an id, under which Log has the text.
	Func func(ctx context.Context, args []byte) ([]byte, error)
	// Log gets the errors whose text callers don't get, as the method Error of a logger does;
	// nil: the host's log.
	Log func(message string, fields ...any)
}

const (
	maxHostTools   = 4096
	maxDescription = 4 << 10
	maxSchema      = 256 << 10
	// listTool is built in. It tells workers which host tools they may call.
	listTool = "snakepit.tools"
)

// hostTools are the functions that the host offers.
type hostTools struct {
	onSameName func() // called when a pool has a tool of a host tool's name; may be nil
	log        hclog.Logger
	running    chan struct{} // bounds the tools that workers run at once

	changed func()                   // called when a tool was added or removed; it doesn't block
	others  func() []driver.NodeTool // the tools that other nodes offer

	mu     sync.RWMutex // guards the fields below
	byName map[string]*HostTool
	noted  map[*HostTool][]string // the pools that have a tool of the same name, as the log has said
}

func newHostTools(limit int, log hclog.Logger) *hostTools {
	t := &hostTools{
		log: log, running: make(chan struct{}, limit), byName: map[string]*HostTool{}, noted: map[*HostTool][]string{},
		changed: func() {}, others: func() []driver.NodeTool { return nil },
	}
	t.builtIn(driver.Tool{Name: listTool, Description: "Lists the hosts' tools that can be called from here.", Idempotent: true}, t.list)
	return t
}

// builtIn adds a tool with a reserved name, which isn't listed.
func (t *hostTools) builtIn(tool driver.Tool, run func(ctx context.Context, args []byte) ([]byte, error)) {
	t.byName[tool.Name] = &HostTool{Tool: tool, Exposed: true, Func: run}
}

// offer adds a tool, until remove is called.
func (t *hostTools) offer(tool HostTool) (remove func(), err error) {
	if err := tool.validate(); err != nil {
		return nil, err
	}
	tool.Description = strings.ToValidUTF8(tool.Description, "\uFFFD") // a list of tools with any other text can't be sent
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName[tool.Name] != nil {
		return nil, errdefs.New(errdefs.Exists, "a host tool %s is there already", tool.Name)
	}
	if len(t.byName) >= maxHostTools {
		return nil, errdefs.New(errdefs.RateLimited, "%d host tools are offered already", maxHostTools)
	}
	added := &tool
	t.byName[tool.Name] = added
	t.changed()
	return func() { t.remove(added) }, nil
}

func (t *HostTool) validate() error {
	if err := names.CheckTool(t.Name); err != nil {
		return err
	}
	switch {
	case driver.IsReserved(t.Name):
		return driver.ReservedToolName(t.Name)
	case t.Func == nil:
		return errdefs.New(errdefs.InvalidArguments, "host tool %s has no function", t.Name)
	case len(t.Description) > maxDescription || len(t.InputSchema)+len(t.OutputSchema)+len(t.Types) > maxSchema:
		return errdefs.New(errdefs.InvalidArguments, "host tool %s: description or schema too long", t.Name)
	}
	return nil
}

func (t *hostTools) remove(tool *HostTool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName[tool.Name] == tool {
		delete(t.byName, tool.Name)
		delete(t.noted, tool)
		t.changed()
	}
}

func (t *hostTools) find(name string) *HostTool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byName[name]
}

// all lists the offered tools, without the built-in ones.
func (t *hostTools) all() []*HostTool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	tools := slices.Collect(maps.Values(t.byName))
	tools = slices.DeleteFunc(tools, func(x *HostTool) bool { return driver.IsReserved(x.Name) })
	slices.SortFunc(tools, func(a, b *HostTool) int { return strings.Compare(a.Name, b.Name) })
	return tools
}

func (t *hostTools) exposed() []*HostTool {
	return slices.DeleteFunc(t.all(), func(x *HostTool) bool { return !x.Exposed })
}

func namesOf(tools []*HostTool) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, t := range tools {
			if !toolhints.IsRelay(t.Name) && !yield(t.Name) {
				return
			}
		}
	}
}

// serve runs an exposed tool for a worker.
func (t *hostTools) serve(ctx context.Context, name string, args []byte) ([]byte, error) {
	tool, err := t.claim(name)
	if err != nil {
		return nil, err
	}
	defer t.unclaim()
	return t.run(ctx, tool, args)
}

// claim finds an exposed tool and takes one of the running places, which unclaim gives
// back. A call beyond the limit is refused and not queued, because a tool that waits for
// another tool could hold the place that the other tool needs.
func (t *hostTools) claim(name string) (*HostTool, error) {
	if err := names.CheckTool(name); err != nil {
		return nil, err
	}
	tool := t.find(name)
	if tool == nil || !tool.Exposed {
		return nil, hostToolNotFound(name, t.callableNames())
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

func (t *hostTools) unclaim() { <-t.running }

// run calls the function for a caller that waits.
func (t *hostTools) run(ctx context.Context, tool *HostTool, args []byte) (result []byte, err error) {
	f := t.function(tool)
	if driver.IsReserved(tool.Name) { // the engine's own code needs no goroutine of its own
		f.RunHere(ctx, args, func(r []byte, e error) { result, err = r, e })
		return result, err
	}
	return f.Run(identity.WithSession(ctx, string(callerSession(ctx))), args)
}

// callerSession returns the session of the innermost call that ctx is nested in.
func callerSession(ctx context.Context) driver.SessionID {
	if chain := Ancestors(ctx); len(chain) > 0 {
		return chain[0]
	}
	return ""
}

func (t *hostTools) function(tool *HostTool) toolfunc.Function {
	f := toolfunc.Function{Tool: tool.Name, Func: tool.Func, Log: tool.Log}
	if f.Log == nil {
		f.Log = t.log.Error
	}
	return f
}

// list is the function of listTool: it returns a list of maps with name, description and
// input_schema.
func (t *hostTools) list(context.Context, []byte) ([]byte, error) {
	return t.listOf(func(string) bool { return true })
}

// listOf is list for the tools whose names are wanted.
func (t *hostTools) listOf(isWanted func(name string) bool) ([]byte, error) {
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
