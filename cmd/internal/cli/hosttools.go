package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/arguments"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

func addHostToolFlag(cmd *cobra.Command, tools *[]string) {
	cmd.Flags().StringArrayVar(tools, "host-tool", nil, "answer the tool's calls of ctx.host.NAME: `NAME[=JSON]`; can be repeated")
	complete(cmd, "host-tool", cobra.NoFileCompletions)
}

// standInTools are the host tools that --host-tool asks for. Each gives the same answer to every
// call, and shows the call.
func (p *program) standInTools(flags []string) ([]snakepit.HostTool, error) {
	tools := make([]snakepit.HostTool, 0, len(flags))
	calls := &hostToolCalls{out: p.stderr, json: p.json(), live: output.IsTerminal(p.stderr)}
	for _, flag := range flags {
		name, text, given := strings.Cut(flag, "=")
		if !names.Valid(name) {
			return nil, output.Usagef("--host-tool %q: want the function's name, as in heard or heard='{\"ok\": true}'", output.Clip(flag))
		}
		if slices.ContainsFunc(tools, func(t snakepit.HostTool) bool { return t.Name == name }) {
			return nil, output.Usagef("--host-tool %s is given twice", name)
		}
		if !given {
			text = "null"
		}
		answer, err := arguments.PackJSON(text)
		if err != nil {
			return nil, output.Usagef("--host-tool %s: %w", name, err)
		}
		tools = append(tools, snakepit.HostTool{
			Name: name, Description: "Stands in for a Go function in a trial call.",
			Func: func(_ context.Context, args []byte) ([]byte, error) { return answer, calls.show(name, args) },
		})
	}
	return tools, nil
}

// standInNames are the names in the values of --host-tool.
func standInNames(flags []string) []string {
	all := make([]string, len(flags))
	for i, flag := range flags {
		all[i], _, _ = strings.Cut(flag, "=")
	}
	return all
}

// offerAll offers the stand-ins. It refuses the name of a real host tool, since a stand-in would get a share of that tool's calls.
func offerAll(ctx context.Context, e backend.Host, tools []snakepit.HostTool) error {
	if len(tools) == 0 {
		return nil
	}
	offered, err := e.Tools(ctx)
	if err != nil {
		return err
	}
	for _, t := range tools {
		if slices.ContainsFunc(offered, func(o snakepit.Tool) bool { return o.Pool == "" && o.Name == t.Name }) {
			return errdefs.New(errdefs.Exists, "a program offers the host tool %s already, so nothing was called; leave out --host-tool %s", t.Name, t.Name)
		}
		if err := e.Offer(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// hostToolCall is a call of a stand-in, as call shows it with -o json.
type hostToolCall struct {
	HostTool  string          `json:"host_tool" doc:"the function's name"`
	Arguments json.RawMessage `json:"arguments" doc:"its arguments, by name"`
}

// hostToolCalls shows the calls of stand-ins, which come from any number of goroutines.
type hostToolCalls struct {
	out  io.Writer
	json bool
	live bool // a progress bar may stand on the line

	mu sync.Mutex // held while a line is written
}

// maxShown is how much of a call people are shown, in bytes.
const maxShown = 4 << 10

func (c *hostToolCalls) show(name string, args []byte) error {
	text, err := values.ToJSON(args)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.json {
		return output.JSONLine(c.out, hostToolCall{name, text})
	}
	line := string(text)
	if len(line) > maxShown {
		line = strings.ToValidUTF8(line[:maxShown], "") + "…"
	}
	if c.live {
		name = "\r\x1b[K" + name
	}
	_, err = fmt.Fprintf(c.out, "%s %s\n", name, output.Clean(line))
	return err
}
