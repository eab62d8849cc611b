package cli

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/arguments"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// toolView is a tool as -o json shows it.
type toolView struct {
	Name         string          `json:"name" doc:"the tool's name"`
	Pool         string          `json:"pool" doc:"its pool; empty: a host tool, which is a Go function"`
	Description  string          `json:"description" doc:"its docstring, unless the adapter gives another text"`
	Stream       bool            `json:"stream" doc:"it yields chunks"`
	InputStream  string          `json:"input_stream,omitempty" doc:"name of the argument that takes chunks"`
	Idempotent   bool            `json:"idempotent" doc:"it may be run again safely"`
	Timeout      float64         `json:"timeout,omitempty" doc:"seconds that a run may take, whatever its caller allows; absent: the tool has no limit of its own"`
	InputSchema  json.RawMessage `json:"input_schema,omitempty" doc:"JSON Schema of the arguments"`
	OutputSchema json.RawMessage `json:"output_schema,omitempty" doc:"JSON Schema of the result, or of each chunk"`
}

func newToolView(t snakepit.Tool) toolView {
	return toolView{
		Name: t.Name, Pool: t.Pool, Description: t.Description, Stream: t.Stream, InputStream: t.InputStream,
		Idempotent: t.Idempotent, Timeout: t.Timeout.Seconds(), InputSchema: rawSchema(t.InputSchema), OutputSchema: rawSchema(t.OutputSchema),
	}
}

// rawSchema is a schema's JSON, unchanged; nil if the text isn't JSON.
func rawSchema(text string) json.RawMessage {
	if !json.Valid([]byte(text)) {
		return nil
	}
	return json.RawMessage(text)
}

func (p *program) toolsCommand() *cobra.Command {
	var pool string
	var f callFlags
	cmd := p.command(&cobra.Command{
		Use:   "tools [FILE.py[:CLASS]|FILE.yaml] [NAME] [--pool P]",
		Short: "List the tools",
		Long: `List the tools that can be called on the running host, or show one tool with its arguments. If you
name a file, the command starts a host for that file, lists its tools, and ends that host again.`,
		Example:           "  snakepit tools\n  snakepit tools predict\n  snakepit tools tools.py",
		Args:              nameAfterSource,
		ValidArgsFunction: p.completeTool,
	}, func(ctx context.Context, args []string) error { return p.listTools(ctx, f, args, pool) })
	cmd.Flags().StringVar(&pool, "pool", "", "only the tools of pool `P`")
	complete(cmd, "pool", p.completePool)
	p.addConfigFlag(cmd, &f.config)
	cmd.Flags().Lookup("config").Usage = "list the tools of the configuration in `FILE`"
	p.addAdapterFlag(cmd, &f.adapter)
	return cmd
}

// nameAfterSource allows a tool's name, with or without a file before it.
func nameAfterSource(cmd *cobra.Command, args []string) error {
	if len(args) == 2 && (isCode(args[0]) || isConfiguration(args[0])) {
		return nil
	}
	return cobra.MaximumNArgs(1)(cmd, args)
}

// listTools shows tools of the running host, or of a file. A single word like a.py is a tool if the
// running host has a tool of that name.
func (p *program) listTools(ctx context.Context, f callFlags, args []string, pool string) error {
	list := func(names []string) func(ctx context.Context, e backend.Host) error {
		return func(ctx context.Context, e backend.Host) error { return p.tools(ctx, e, names, pool) }
	}
	file := len(args) > 0 && (isCode(args[0]) || isConfiguration(args[0]))
	sourceByFlag := f.adapter != "" || f.config != ""
	if !file && !sourceByFlag {
		return p.withHost(ctx, list(args))
	}
	if file && len(args) == 1 && !namesSource(args[0]) && !sourceByFlag {
		err := p.withHost(ctx, list(args))
		if reason := errdefs.ReasonOf(err); reason != errdefs.ToolNotFound && reason != errdefs.HostUnreachable {
			return err
		}
	}
	if file {
		if err := f.setSource(args[0]); err != nil {
			return err
		}
		args = args[1:]
	}
	e, _, err := p.connect(ctx, f)
	if err != nil {
		return asCancelled(ctx, err)
	}
	err = list(args)(ctx, e)
	closeErr := e.Close()
	if err == nil {
		err = closeErr
	}
	return asCancelled(ctx, err)
}

func (p *program) tools(ctx context.Context, e backend.Host, names []string, pool string) error {
	list, err := e.Tools(ctx)
	if err != nil {
		return err
	}
	if pool != "" {
		if err := checkPool(ctx, e, pool); err != nil {
			return err
		}
		list = slices.DeleteFunc(slices.Clone(list), func(t snakepit.Tool) bool { return t.Pool != pool })
	}
	if len(names) > 0 {
		all := list
		list = toolsNamed(list, names[0])
		if len(list) == 0 {
			return noTool(names[0], all)
		}
	}
	if p.json() {
		views := []toolView{}
		for _, t := range list {
			views = append(views, newToolView(t))
		}
		return output.JSON(p.stdout, views)
	}
	if len(names) > 0 {
		return printTools(p.stdout, list)
	}
	return printToolTable(p.stdout, list)
}

func toolsNamed(list []snakepit.Tool, name string) []snakepit.Tool {
	var found []snakepit.Tool
	for _, t := range list {
		if t.Name == name {
			found = append(found, t)
		}
	}
	return found
}

func noTool(name string, list []snakepit.Tool) error {
	e := errdefs.New(errdefs.ToolNotFound, "no tool is named %q", output.Clip(name))
	e.Hint = nearest.Hint(name, func(yield func(string) bool) {
		for _, t := range list {
			if !yield(t.Name) {
				return
			}
		}
	})
	return e
}

// checkPool fails with pool_not_found where the host has no such pool.
func checkPool(ctx context.Context, e backend.Host, name string) error {
	st, err := e.Status(ctx)
	if err != nil {
		return err
	}
	names := make([]string, len(st.Pools))
	for i, pool := range st.Pools {
		names[i] = pool.Name
	}
	if slices.Contains(names, name) {
		return nil
	}
	missing := errdefs.New(errdefs.PoolNotFound, "no pool is named %q", output.Clip(name))
	missing.Hint = nearest.Hint(name, slices.Values(names))
	return missing
}

func printToolTable(w io.Writer, list []snakepit.Tool) error {
	rows := [][]string{{"NAME", "POOL", "KIND", "DESCRIPTION"}}
	for _, t := range list {
		rows = append(rows, []string{t.Name, t.Pool, kindText(t), output.Summary(t.Description)})
	}
	return output.Table(w, rows)
}

// kindText returns a text like "stream, idempotent".
func kindText(t snakepit.Tool) string {
	var parts []string
	if t.Stream {
		parts = append(parts, "stream")
	}
	if t.InputStream != "" {
		parts = append(parts, "takes chunks")
	}
	if t.Idempotent {
		parts = append(parts, "idempotent")
	}
	return strings.Join(parts, ", ")
}

// printTools shows tools in full.
func printTools(w io.Writer, list []snakepit.Tool) error {
	for i, t := range list {
		text := describeTool(t)
		if i > 0 {
			text = "\n" + text
		}
		if _, err := io.WriteString(w, text); err != nil {
			return err
		}
	}
	return nil
}

func describeTool(t snakepit.Tool) string {
	var b strings.Builder
	b.WriteString(output.Clean(t.Name) + "  (" + strings.Join(toolFacts(t), ", ") + ")\n")
	if d := strings.TrimSpace(t.Description); d != "" {
		b.WriteString("\n")
		for line := range strings.Lines(output.Clean(d)) {
			b.WriteString(strings.TrimRight("  "+line, " \n") + "\n")
		}
	}
	input, result := arguments.NewSchema(t.InputSchema), arguments.NewSchema(t.OutputSchema)
	b.WriteString("\narguments\n" + input.Fields())
	word := "result"
	if t.Stream {
		word = "each chunk"
	}
	if text := result.TopText(t.OutputSchema); text != "" {
		b.WriteString("\n" + word + "\n  " + output.Cell(text) + "\n")
	}
	for _, part := range arguments.Definitions(input, result) {
		b.WriteString("\n" + part)
	}
	return b.String()
}

func toolFacts(t snakepit.Tool) []string {
	facts := []string{"a function of the host"}
	if t.Pool != "" {
		facts = []string{"pool " + output.Cell(t.Pool)}
	}
	if t.Stream {
		facts = append(facts, "yields chunks")
	}
	if t.InputStream != "" {
		facts = append(facts, "takes chunks as "+output.Cell(t.InputStream))
	}
	if t.Idempotent {
		facts = append(facts, "idempotent")
	}
	if t.Timeout > 0 {
		facts = append(facts, "runs for "+t.Timeout.String()+" at most")
	}
	return facts
}
