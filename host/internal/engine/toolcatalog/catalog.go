package toolcatalog

import (
	"cmp"
	"slices"
	"sort"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// Catalog lists the tools that the other nodes offer. The zero value is empty.
type Catalog struct {
	Registry driver.ToolRegistry // nil: the tools of the other nodes aren't known
}

// All returns the tools of the other nodes, sorted by name and then by pool. It reads memory alone.
func (c Catalog) All() []driver.NodeTool {
	if c.Registry == nil {
		return nil
	}
	return c.Registry.NodeTools()
}

// Named returns the entries of All that have this name.
func (c Catalog) Named(name string) []driver.NodeTool {
	list := c.All()
	from := sort.Search(len(list), func(i int) bool { return list[i].Name >= name })
	to := from
	for to < len(list) && list[to].Name == name {
		to++
	}
	return list[from:to]
}

// Offers lists the nodes that offer what a request asks for. When the request names no
// pool, poolOf chooses between a host tool and the tools of pools, and it's an error when
// several pools have a tool of that name.
func (c Catalog) Offers(q driver.Request) ([]driver.NodeTool, error) {
	found := c.Named(q.Tool)
	if len(found) == 0 {
		return nil, nil
	}
	pool := q.Pool
	if pool == "" {
		pool = poolOf(found)
	}
	from := slices.IndexFunc(found, func(t driver.NodeTool) bool { return t.Pool == pool })
	if from < 0 {
		return nil, nil
	}
	found = found[from:]
	if to := slices.IndexFunc(found, func(t driver.NodeTool) bool { return t.Pool != pool }); to >= 0 {
		if q.Pool == "" && pool != "" {
			return nil, Ambiguous(q.Tool, []string{pool, found[to].Pool})
		}
		found = found[:to]
	}
	return found, nil
}

// poolOf chooses between tools of one name, sorted by pool, as their own node does. It
// returns "" for a host tool.
func poolOf(found []driver.NodeTool) string {
	pool := found[0].Pool
	for _, t := range found {
		switch {
		case found[0].Pool != "" || t.Override:
			return found[0].Pool
		case pool == "":
			pool = t.Pool
		case t.Pool != pool:
			return ""
		}
	}
	return pool
}

// Describe describes a tool as the catalogue has it, or by its name alone when the catalogue
// doesn't.
func (c Catalog) Describe(name, pool string) *driver.Tool {
	found := c.Named(name)
	for i := range found {
		if pool == "" || pool == found[i].Pool {
			return &found[i].Tool
		}
	}
	return &driver.Tool{Name: name}
}

// Exposed lists the nodes whose host tool of this name workers may call.
func (c Catalog) Exposed(name string) (found []driver.NodeTool) {
	for _, t := range c.Named(name) {
		if t.Pool == "" && t.Exposed {
			found = append(found, t)
		}
	}
	return found
}

// InPool reports whether a pool is known to have a tool.
func InPool(p *pool.Pool, name string) bool {
	tools := p.Tools()
	return tools != nil && tools.Find(name) != nil
}

// Sort sorts tools by name, and then by pool.
func Sort(tools []driver.OfferedTool) {
	slices.SortFunc(tools, func(a, b driver.OfferedTool) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Pool, b.Pool))
	})
}

// IsRelay reports whether a tool is the one by which an MCP server is reached.
func IsRelay(t driver.OfferedTool) bool { return t.Pool == "" && toolhints.IsRelay(t.Name) }
