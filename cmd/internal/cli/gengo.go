package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/gengo"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// genGoFlags are the flags of gen go.
type genGoFlags struct {
	callFlags
	pkg   string
	out   string
	check bool
	jobs  bool
}

func (p *program) genGoCommand() *cobra.Command {
	var f genGoFlags
	cmd := p.command(&cobra.Command{
		Use:   "go [FILE.py[:CLASS]|FILE.yaml] [--package NAME] [--out FILE.go] [--check]",
		Short: "Write a typed Go client for tools",
		Long: `Write a Go client with a method for each tool of the running host, and with the types of their
arguments and results. If you name a file, the command starts a host for that file, and ends it again.`,
		Example: "  snakepit gen go tools.py --package tools --out tools.gen.go\n" +
			"  snakepit gen go tools.py --package tools --out tools.gen.go --check",
		Args:              oneSource,
		ValidArgsFunction: completeSource,
	}, func(ctx context.Context, args []string) error { return p.genGo(ctx, f, args) })
	flags := cmd.Flags()
	flags.StringVar(&f.pkg, "package", "", "the Go package's `NAME` (default: $GOPACKAGE, as before, or tools)")
	flags.Var(&pathFlag{&f.out, p.file}, "out", "write to `FILE` instead of the standard output")
	flags.BoolVar(&f.check, "check", false, "write nothing, and fail if the file of --out is stale")
	flags.BoolVar(&f.jobs, "jobs", false, "add the methods TOOL_Submit, TOOL_Result and TOOL_Args, for stored jobs")
	flags.StringVar(&f.pool, "pool", "", "only the tools of pool `P`, which each call then names")
	complete(cmd, "pool", p.completePool)
	p.addConfigFlag(cmd, &f.config)
	flags.Lookup("config").Usage = "take the tools of the configuration in `FILE`"
	p.addAdapterFlag(cmd, &f.adapter)
	return p.findsOnlyHost(cmd)
}

func (p *program) genGo(ctx context.Context, f genGoFlags, args []string) error {
	if f.out == "" && (f.check || p.json()) {
		return output.Usagef("--check and -o json need the client's file: name it with --out")
	}
	old, err := readClient(f.out)
	if err != nil {
		return err
	}
	pkg := cmp.Or(f.pkg, p.getenv("GOPACKAGE"), packageOf(old), "tools")
	if !token.IsIdentifier(pkg) || pkg == "_" {
		return output.Usagef("%q can't be the name of a Go package", output.Clip(pkg))
	}
	tools, err := p.toolsForClient(ctx, f.callFlags, args)
	if err != nil {
		return asCancelled(ctx, err)
	}
	code, err := gengo.Write(tools, gengo.Config{Package: pkg, NamePool: f.pool != "", Jobs: f.jobs})
	if err != nil {
		return err
	}
	for _, text := range gengo.Warnings(tools) {
		_, _ = fmt.Fprintln(p.stderr, "warning:", text) // a failed write can't be reported
	}
	return p.deliverClient(f, old, code)
}

func (p *program) deliverClient(f genGoFlags, old, code []byte) error {
	written := []string{}
	switch {
	case f.out == "":
		_, err := p.stdout.Write(code)
		return err
	case bytes.Equal(old, code):
	case f.check:
		return withHintOf(staleClient(f.out, old, code), "run the same command without --check")
	default:
		if err := writeClient(f.out, code); err != nil {
			return err
		}
		written = append(written, f.out)
	}
	if p.json() {
		return output.JSON(p.stdout, generated{written})
	}
	return nil
}

// toolsForClient lists the tools of the file in args or in the flags, or else of the running host.
func (p *program) toolsForClient(ctx context.Context, f callFlags, args []string) (tools []snakepit.Tool, err error) {
	if len(args) > 0 {
		if err := f.setSource(args[0]); err != nil {
			return nil, err
		}
	}
	e, _, err := p.connect(ctx, f)
	if err != nil {
		return nil, err
	}
	tools, err = toolsOfPool(ctx, e, f.pool)
	return tools, cmp.Or(err, e.Close())
}

// toolsOfPool lists the tools of one pool, or all tools, without the built-in ones.
func toolsOfPool(ctx context.Context, e backend.Host, pool string) ([]snakepit.Tool, error) {
	tools, err := e.Tools(ctx)
	if err == nil && pool != "" {
		err = checkPool(ctx, e, pool)
	}
	if err != nil {
		return nil, err
	}
	tools = slices.DeleteFunc(slices.Clone(tools), func(t snakepit.Tool) bool {
		return strings.HasPrefix(t.Name, "snakepit.") || (pool != "" && t.Pool != pool)
	})
	if len(tools) == 0 {
		return nil, errdefs.New(errdefs.ToolNotFound, "there is no tool to write a client for")
	}
	return tools, checkDescribed(ctx, e, tools, pool)
}

// checkDescribed refuses a host with a pool whose tools aren't known, because the client would lack them.
func checkDescribed(ctx context.Context, e backend.Host, tools []snakepit.Tool, only string) error {
	if only != "" {
		return nil
	}
	status, err := e.Status(ctx)
	if err != nil {
		return err
	}
	for _, pool := range status.Pools {
		if pool.Ready == 0 && !slices.ContainsFunc(tools, func(t snakepit.Tool) bool { return t.Pool == pool.Name }) {
			unknown := errdefs.New(errdefs.ToolNotFound, "the tools of pool %s aren't known, because none of its workers has started", pool.Name)
			return withHintOf(unknown, "`snakepit doctor` says why; --pool writes a client for another pool alone")
		}
	}
	return nil
}

// readClient reads an earlier client, if there is one. It refuses any other file, which would be lost.
func readClient(path string) ([]byte, error) {
	old, err := os.ReadFile(path)
	if path == "" || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if len(old) > 0 && !bytes.Contains(old, []byte(gengo.Header)) {
		return nil, errdefs.New(errdefs.Exists, "%s wasn't written by snakepit gen go: remove it, or give --out another file", path)
	}
	return bytes.ReplaceAll(old, []byte("\r\n"), []byte("\n")), err // git may have changed the ends of lines
}

func packageOf(code []byte) string {
	_, rest, _ := strings.Cut(string(code), "\npackage ")
	name, _, _ := strings.Cut(rest, "\n")
	return name
}

func writeClient(path string, code []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil { //nolint:gosec // the umask decides
		return err
	}
	return os.WriteFile(path, code, 0o666) //nolint:gosec // as above
}

// staleClient names the first line that differs by more than its alignment.
func staleClient(path string, old, code []byte) error {
	if len(old) == 0 {
		return errdefs.New(errdefs.Conflict, "%s hasn't been generated", path)
	}
	have, want := strings.Split(string(old), "\n"), strings.Split(string(code), "\n")
	for i := range min(len(have), len(want)) {
		is, should := strings.Join(strings.Fields(have[i]), " "), strings.Join(strings.Fields(want[i]), " ")
		if is != should {
			return errdefs.New(errdefs.Conflict, "%s is stale: line %d is '%.120s', and the tools now give '%.120s'", path, i+1, is, should)
		}
	}
	return errdefs.New(errdefs.Conflict, "%s is stale", path)
}
