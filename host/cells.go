package host

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/cells"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// cellDeadline returns the default deadline of a call of cells.Tool, where other calls have own. A cell's timeout is added
// to a call_timeout that the operator hasn't set, up to stream_timeout. The cell's worker is told which limit applies.
func (c *Call) cellDeadline(ctx context.Context, own deadline) deadline {
	h := c.host
	if _, hasDeadline := ctx.Deadline(); hasDeadline || !h.resolver.isCell(ctx, c.req) {
		return own
	}
	if !c.isLong() && h.cfg.letsCellsAsk() {
		asked := cells.AskedTime(c.req)
		own.knob = cells.DefaultLimit
		switch {
		case asked >= h.stream.after-own.after:
			own = h.stream
		case asked > 0:
			own = newDeadline("call_timeout plus the cell's timeout", own.after+asked)
			own.knob = cells.DefaultLimit
		}
	}
	c.req.Metadata = withEntry(c.req.Metadata, cells.LimitKey, own.knob)
	return own
}

// isExtended reports whether cellDeadline has added to the call's deadline.
func (c *Call) isExtended() bool {
	return c.host.cfg.letsCellsAsk() && !c.isLong() && c.req.Metadata[cells.LimitKey] != "" && cells.AskedTime(c.req) > 0
}

func (cfg Config) letsCellsAsk() bool {
	return cfg.DefaultCallTimeout && cfg.StreamTimeout > cfg.CallTimeout
}

// isCell reports whether a call of cells.Tool goes to an interpreter, here or on another node. It waits for no pool.
func (s *resolver) isCell(ctx context.Context, r driver.Request) bool {
	if s.hostTool(ctx, r) != nil {
		return false
	}
	name := r.Pool
	if p := s.sessions.PoolOf(r.Session); p != nil {
		name = cmp.Or(name, p.Name())
	}
	isOrdinary := false // A pool here has such a tool, so its calls needn't search the catalog.
	for _, p := range s.pools.Serving() {
		if name != "" && name != p.Name() {
			continue
		}
		if p.Config().Interpreter {
			return true
		}
		if tools := p.Tools(); tools != nil && tools.Find(r.Tool) != nil {
			isOrdinary = true
		}
	}
	return !isOrdinary && slices.ContainsFunc(s.catalog.Named(r.Tool), func(t driver.NodeTool) bool {
		return (name == "" || name == t.Pool) && toolhints.Of(t.Tool).Cell
	})
}

// cellMetadata frees a cell with a timeout from a sandbox_cpu_time that the operator hasn't set, if it ends within
// stream_timeout. A caller's own entry for that is dropped.
func (c *Call) cellMetadata(conf *pool.Config, r driver.Request) map[string]string {
	if !conf.Interpreter {
		return r.Metadata
	}
	metadata := maps.Clone(r.Metadata)
	delete(metadata, cells.UnmeteredKey)
	deadline, _ := c.ctx.Deadline()
	if asked := cells.AskedTime(r); conf.DefaultCPUTime && asked > 0 && min(asked, time.Until(deadline)) <= c.host.cfg.StreamTimeout {
		return withEntry(metadata, cells.UnmeteredKey, "1")
	}
	return metadata
}

// withEntry returns a copy of metadata with one more entry, if they have room for it.
func withEntry(metadata map[string]string, key, value string) map[string]string {
	more := map[string]string{}
	maps.Copy(more, metadata)
	more[key] = value
	if names.CheckMetadata(more) != nil {
		return metadata
	}
	return more
}

// described returns a pool's tool. The description of cells.Tool gets what only the host knows, so that a change of it
// replaces no worker.
func (h *Host) described(conf *pool.Config, t driver.Tool) driver.Tool {
	if conf.Interpreter && t.Name == cells.Tool {
		t.Description += "\n\n" + h.cfg.describeCellTime(conf) + " " + h.describeHostTools(conf)
	}
	return t
}

func (cfg Config) describeCellTime(conf *pool.Config) string {
	text := fmt.Sprintf("A cell is stopped after about %g s, whatever its `timeout`.", cfg.CallTimeout.Seconds())
	if cfg.letsCellsAsk() {
		text = fmt.Sprintf("A cell is stopped after about %g s, unless its `timeout` asks for more", cfg.CallTimeout.Seconds())
		if cfg.StreamTimeout < longestDeadline {
			text += fmt.Sprintf(", up to %.0f s", cfg.StreamTimeout.Seconds())
		}
		text += "."
	}
	policy, _ := sandbox.Parse(conf.Settings.Sandbox) // Without a sandbox there's no limit.
	switch {
	case policy.CPUSeconds == 0:
		return text
	case conf.DefaultCPUTime:
		return text + fmt.Sprintf(" Without a `timeout` it may use %.0f s of CPU time.", policy.CPUSeconds)
	}
	return text + fmt.Sprintf(" It may use %.0f s of CPU time.", policy.CPUSeconds)
}

func (h *Host) describeHostTools(conf *pool.Config) string {
	const most = 50
	var allowed []string
	for name := range h.tools.CallableNames() {
		if conf.HostTools == nil || allows(conf.HostTools, name) {
			allowed = append(allowed, name)
		}
	}
	switch {
	case len(allowed) == 0:
		return "The application offers no tool for `host.NAME`."
	case len(allowed) > most:
		allowed = append(allowed[:most], "…")
	}
	return "The tools for `host.NAME` are: " + strings.Join(allowed, ", ") + "."
}
