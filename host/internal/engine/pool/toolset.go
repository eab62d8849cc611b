package pool

import (
	"iter"
	"maps"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/callkeys"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// capableCloseImplied says that a worker's close hook only ends what a session has on that worker.
const capableCloseImplied = "session_close_implied"

// Toolset has the tools that the workers of a pool offer, without reserved ones. It never
// changes.
type Toolset struct {
	byName   map[string]*driver.Tool
	affinity driver.Affinity // what the adapter asks for; empty: nothing
	takesAny bool            // the adapter decides about names that it hasn't listed
	closes   bool            // the adapter has a close hook of its own
	saves    bool            // the adapter has a save hook

	keyReaders map[string]*callkeys.Reader // by tool; nil: no tool takes a keyed resource
}

func newToolset(d driver.Description) *Toolset {
	tools := d.Tools
	s := &Toolset{
		byName:   make(map[string]*driver.Tool, len(tools)),
		affinity: driver.AffinityOf(d.Capabilities),
		takesAny: slices.Contains(d.Capabilities, "any_tool"),
		saves:    slices.Contains(driver.HooksOf(d.Capabilities), driver.HookSave),
		closes:   slices.Contains(driver.HooksOf(d.Capabilities), driver.HookClose) && !slices.Contains(d.Capabilities, capableCloseImplied),
	}
	for i := range tools {
		if !driver.IsReserved(tools[i].Name) {
			s.byName[tools[i].Name] = &tools[i]
			s.addKeyReader(tools[i])
		}
	}
	return s
}

func (s *Toolset) addKeyReader(tool driver.Tool) {
	reader := callkeys.NewReader(tool)
	if reader == nil {
		return
	}
	if s.keyReaders == nil {
		s.keyReaders = map[string]*callkeys.Reader{}
	}
	s.keyReaders[tool.Name] = reader
}

// HasOwnCloseHook reports whether the adapter's close hook does more than end a session's resources.
func (s *Toolset) HasOwnCloseHook() bool { return s.closes }

// HasSaveHook reports whether the adapter has on_session_save.
func (s *Toolset) HasSaveHook() bool { return s.saves }

// Find gives a tool by its name; nil: there is none.
func (s *Toolset) Find(name string) *driver.Tool { return s.byName[name] }

// Resolve is Find for a call that is meant for this pool, whose adapter may take any name.
func (s *Toolset) Resolve(name string) *driver.Tool {
	if t := s.byName[name]; t != nil || !s.takesAny || driver.IsReserved(name) {
		return t
	}
	return &driver.Tool{Name: name}
}

// Names gives the names of all tools, in no order.
func (s *Toolset) Names() iter.Seq[string] { return maps.Keys(s.byName) }

// All gives the tools, in no order.
func (s *Toolset) All() iter.Seq[*driver.Tool] { return maps.Values(s.byName) }

// Tools are the tools that the pool's workers offer; nil: none has been ready yet.
func (p *Pool) Tools() *Toolset { return p.tools.Load() }

// Affinity returns the affinity of a session whose first call asks for none. That is Config.Affinity
// if it's set, else what the adapter of the newest worker asks for, else AffinityHint.
func (p *Pool) Affinity() driver.Affinity {
	if a := p.Config().Affinity; a != "" {
		return a
	}
	if t := p.Tools(); t != nil && t.affinity != "" {
		return t.affinity
	}
	return driver.AffinityHint
}
