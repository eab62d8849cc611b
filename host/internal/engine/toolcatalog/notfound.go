package toolcatalog

import (
	"fmt"
	"iter"
	"maps"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// NotAnywhere is the error of a call whose pool or tool no node has. here is the error of
// this node.
func (c Catalog) NotAnywhere(q driver.Request, here error) error {
	reason := errdefs.ReasonOf(here)
	pools, tools := map[string]bool{}, map[string]bool{}
	for _, t := range c.All() {
		pools[t.Pool] = true
		if (q.Pool == "" || q.Pool == t.Pool) && !toolhints.IsRelay(t.Name) {
			tools[t.Name] = true
		}
	}
	switch {
	case reason == errdefs.PoolNotFound && pools[q.Pool]:
		return NotFound(q.Tool, "pool "+q.Pool, maps.Keys(tools))
	case reason == errdefs.PoolNotFound || reason == errdefs.ToolNotFound:
		return hinted(here, q, pools, tools)
	}
	return here
}

// hinted adds the nearest name that another node has to an error without a hint.
func hinted(err error, q driver.Request, pools, tools map[string]bool) error {
	e := errdefs.Of(err)
	if e.Hint != "" {
		return err
	}
	hint := func(name string, known iter.Seq[string]) string { return nearest.Hint(names.Cut(name), known) }
	if e.Reason == errdefs.PoolNotFound {
		e.Hint = hint(q.Pool, maps.Keys(pools))
	} else {
		e.Hint = hint(q.Tool, maps.Keys(tools))
	}
	return e
}

// Ambiguous refuses a request whose tool several pools have.
func Ambiguous(name string, pools []string) error {
	e := errdefs.New(errdefs.InvalidArguments, "several pools have a tool %s: %s", name, strings.Join(pools, ", "))
	e.Hint = fmt.Sprintf("name the pool, as with --pool %s, or snakepit.Pool(%q) in Go", pools[0], pools[0])
	return e
}

// NotFound refuses a request for an unknown tool, and suggests the nearest of the known names.
func NotFound(name, where string, known iter.Seq[string]) error {
	e := errdefs.New(errdefs.ToolNotFound, "no tool %s in %s", name, where)
	e.Hint = nearest.Hint(name, known)
	return e
}
