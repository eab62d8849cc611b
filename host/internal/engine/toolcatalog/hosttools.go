package toolcatalog

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// HostTool has the fields of host.HostTool, which explains them.
type HostTool struct {
	driver.Tool

	Exposed, Yields, Returning bool
	Replica                    string
	Func                       func(ctx context.Context, args []byte) ([]byte, error)
}

const (
	maxHostTools   = 4096
	maxDescription = 4 << 10
	maxSchema      = 256 << 10
	// ListTool is built in. It tells workers which host tools they may call.
	ListTool = "snakepit.tools"
)

// HostTools are the functions that the host offers.
type HostTools struct {
	onSameName func() // called when a pool has a tool of a host tool's name
	log        hclog.Logger
	running    chan struct{} // bounds the tools that workers run at once

	changed func()  // called when a tool was added or removed; it doesn't block
	others  Catalog // the tools that other nodes offer

	mu           sync.RWMutex // guards the fields below
	byName       map[string]*HostTool
	replicas     map[string][]*replica // of the tools that clients offer, oldest first
	replicaCount int                   // of all tools together
	noted        map[string][]string   // the pools that have a tool of the same name, as the log has said
}

// NewHostTools makes a set of which workers may run limit tools at once.
func NewHostTools(limit int, others Catalog, changed, onSameName func(), log hclog.Logger) *HostTools {
	t := &HostTools{
		log: log, running: make(chan struct{}, limit), byName: map[string]*HostTool{}, noted: map[string][]string{},
		replicas: map[string][]*replica{},
		others:   others, changed: changed, onSameName: onSameName,
	}
	t.BuiltIn(driver.Tool{Name: ListTool, Description: "Lists the hosts' tools that can be called from here.", Idempotent: true}, t.list)
	return t
}

// BuiltIn adds a tool with a reserved name, which isn't listed.
func (t *HostTools) BuiltIn(tool driver.Tool, run func(ctx context.Context, args []byte) ([]byte, error)) {
	t.byName[tool.Name] = &HostTool{Tool: tool, Exposed: true, Func: run}
}

// Offer adds a tool, until remove is called.
func (t *HostTools) Offer(tool HostTool) (remove func(), err error) {
	if err := tool.validate(); err != nil {
		return nil, err
	}
	tool.Description = strings.ToValidUTF8(tool.Description, "\uFFFD") // a list of tools with any other text can't be sent
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName[tool.Name] == nil && len(t.byName) >= maxHostTools {
		return nil, errdefs.New(errdefs.RateLimited, "%d host tools are offered already", maxHostTools)
	}
	if tool.Replica != "" && !toolhints.IsRelay(tool.Name) { // A relay leads to one MCP server.
		return t.addReplica(tool)
	}
	if t.byName[tool.Name] != nil {
		return nil, errTaken(tool.Name)
	}
	added := &tool
	t.byName[tool.Name] = added
	t.changed()
	return func() { t.remove(added) }, nil
}

func errTaken(name string) *errdefs.Error {
	return errdefs.New(errdefs.Exists, "a host tool %s is there already", name)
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

func (t *HostTools) remove(tool *HostTool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName[tool.Name] == tool {
		t.forget(tool.Name)
	}
}

// forget frees a name. The mutex is held.
func (t *HostTools) forget(name string) {
	delete(t.byName, name)
	delete(t.replicas, name)
	delete(t.noted, name)
	t.changed()
}

// Find returns nil if there is no such tool.
func (t *HostTools) Find(name string) *HostTool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byName[name]
}

// All lists the offered tools, without the built-in ones.
func (t *HostTools) All() []*HostTool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	tools := slices.Collect(maps.Values(t.byName))
	tools = slices.DeleteFunc(tools, func(x *HostTool) bool { return driver.IsReserved(x.Name) })
	slices.SortFunc(tools, func(a, b *HostTool) int { return strings.Compare(a.Name, b.Name) })
	return tools
}

func (t *HostTools) exposed() []*HostTool {
	return slices.DeleteFunc(t.All(), func(x *HostTool) bool { return !x.Exposed })
}

// Names lists the names of the tools that users may mean.
func (t *HostTools) Names() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, tool := range t.All() {
			if !toolhints.IsRelay(tool.Name) && !yield(tool.Name) {
				return
			}
		}
	}
}

// NoteSameNames logs, once for each host tool, that a pool has a tool of its name.
func (t *HostTools) NoteSameNames(p *pool.Pool) {
	for _, tool := range t.All() {
		t.NoteSameName(tool, p)
	}
}

// NoteSameName is NoteSameNames for one tool.
func (t *HostTools) NoteSameName(tool *HostTool, p *pool.Pool) {
	if !InPool(p, tool.Name) || !t.noteOnce(tool, p.Name()) {
		return
	}
	t.onSameName()
	run := "run the host tool"
	if tool.Yields {
		run = "run the pool's, and workers the host tool"
	}
	t.log.Warn("a pool has a tool of a host tool's name: calls that name no pool "+run, "tool", tool.Name, "pool", p.Name())
}

// noteOnce reports whether the log hasn't named the pool for this tool yet.
func (t *HostTools) noteOnce(tool *HostTool, pool string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName[tool.Name] != tool || slices.Contains(t.noted[tool.Name], pool) {
		return false
	}
	t.noted[tool.Name] = append(t.noted[tool.Name], pool)
	return true
}
