package inprocess

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

var _ snakepit.Withdrawer = (*Caller)(nil)

// offers are the host tools that this program offers.
type offers struct {
	mu      sync.Mutex // guards removes
	removes map[string]func()
}

func (o *offers) add(name string, remove func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.removes == nil {
		o.removes = map[string]func(){}
	}
	o.removes[name] = remove
}

// take returns the function that removes a tool, and forgets it; nil: there's no such
// tool.
func (o *offers) take(name string) (remove func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	remove = o.removes[name]
	delete(o.removes, name)
	return remove
}

// Offer implements the method of snakepit.Caller. Errors: exists, invalid_tool_name,
// invalid_arguments, rate_limited; draining after the host has ended.
func (h *Caller) Offer(_ context.Context, tool snakepit.HostTool) error {
	if err := h.refused(); err != nil {
		return err
	}
	remove, err := h.Engine.Offer(host.HostTool{
		Tool:    driver.Tool{Name: tool.Name, Description: tool.Description, InputSchema: tool.InputSchema},
		Exposed: !tool.Private,
		Func:    tool.Func,
	})
	if err != nil {
		return err
	}
	h.offers.add(tool.Name, remove)
	return nil
}

// Withdraw takes back a tool that this program offers. It doesn't block. The tool's
// running calls finish. Errors: tool_not_found for any other tool, also for one that a
// client of this host offers; draining after the host has ended.
func (h *Caller) Withdraw(_ context.Context, name string) error {
	if err := h.refused(); err != nil {
		return err
	}
	remove := h.offers.take(name)
	if remove == nil {
		return errdefs.New(errdefs.ToolNotFound, "this program offers no host tool %q", names.Cut(name))
	}
	remove()
	return nil
}
