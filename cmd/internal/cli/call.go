package cli

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/cmd/internal/arguments"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/cmd/internal/input"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// callFlags are the flags of call.
type callFlags struct {
	json    string
	stream  bool
	quiet   bool // what the tool prints isn't shown, and the host's log stands in for its notices
	pool    string
	session string
	module  string
	save    string
	id      string
	timeout time.Duration
	hostFlags

	caller   string
	priority priority
	affinity affinity

	availability availability
	hostTools    []string

	own   []string // all flags of call, with their dashes
	given []string // the names of the flags on the command line
}

func (p *program) callCommand() *cobra.Command {
	var f callFlags
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:   "call [FILE.py[:CLASS]|FILE.yaml] TOOL [NAME=VALUE…]",
		Short: "Call a tool and print its result",
		Long: `Call a tool on the running host and print its result. If you name a file, here or with --adapter or -c, a new
host starts for this one call. Ctrl-C cancels the call. Write the tool's arguments like this:

  name=value    converted by the tool's schema: n=3 is an integer, unless n takes text or bytes
  name=@file    the content of a file; @- is stdin
  name:=JSON    JSON whatever the schema says: n:='"3"' is text, t:='{"$datetime": "…"}' a time
  --name value  as name=value, unless call has that flag itself; --name alone is true, --no-name false
  '{"n": 3}'    all arguments as a JSON object, as with --json; name=value adds to it

If the schema allows several types, a value is read as the first that fits: null, boolean, number, list or
object, text. The tool refuses a value that fits none. Unless the tool takes text, you can also write yes, no,
on, off, 1 or 0 for a boolean, 1_000 for a number, and 1,2 for a list of numbers. A text file must be UTF-8,
or UTF-16 as Windows writes it. A tool that takes bytes gets the file unchanged.
Text is printed as it is, and other results as JSON. Bytes are printed unless stdout is a terminal. On a
terminal, a data frame is a table of up to 60 rows. Chunks are printed as one list, or with --stream as they
arrive. With -o json, results and errors are JSON. Progress goes to stderr. So does what
the tool prints, if this command has started the host.
With a running host, --set takes only call_timeout and stream_timeout. A pool's start counts for --timeout.`,
		Example: `  snakepit call add a=1 b=2
  snakepit call tools.py:Digits predict pixels=@pixels.json --top 3
  snakepit call train epochs=5 --stream --session user-1`,
		Args:              toolFirst,
		ValidArgsFunction: p.completeCall,
	}, func(ctx context.Context, args []string) error {
		if cmd.Flags().Changed("id") && f.id == "" && !p.json() {
			_ = printLines(p.stderr, "warning: --id is empty, so this call has no id, and a repeat runs again\n") // a failed write can't be reported
		}
		return p.withTool(ctx, cmd, f, args, p.callOn)
	})
	p.addCallFlags(cmd, &f)
	cmd.Flags().BoolVar(&f.stream, "stream", false, "print each chunk as it arrives")
	cmd.Flags().StringVar(&f.id, "id", "", "idempotency `KEY`: a later call with the same key gets this call's result")
	complete(cmd, "id", cobra.NoFileCompletions)
	addDebugFlag(cmd, &f.debug)
	cmd.Flags().StringVar(&f.module, "module", "", "the tool is a function of the Python module `NAME`")
	complete(cmd, "module", cobra.NoFileCompletions)
	cmd.Flags().Var(&pathFlag{&f.save, p.file}, "save", "write a result that is bytes, or the files in it, to `PATH`, a file or a folder")
	return cmd
}

func toolFirst(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return errors.New("say which tool to call; `snakepit tools` lists them")
	case arguments.HasFlags(args[:1]):
		return unknownToolFlag(cmd, strings.TrimPrefix(args[0], arguments.FlagMark))
	}
	return nil
}

func (p *program) addCallFlags(cmd *cobra.Command, f *callFlags) {
	flags := cmd.Flags()
	flags.StringVar(&f.json, "json", "", "arguments as a JSON object: `J`, @file, or - for stdin")
	flags.StringVar(&f.pool, "pool", "", "run the call in pool `P` (default: the pool that has the tool)")
	flags.StringVar(&f.session, "session", "", "run the call in session `S`, which is opened if needed")
	flags.Var(&seconds{&f.timeout}, "timeout", "deadline: `TIME` as 30s, 2m, or seconds (default: the knob call_timeout)")
	p.addQueueFlags(cmd, f)
	p.addConfigFlag(cmd, &f.config)
	flags.Lookup("config").Usage = "start a host for this call, with the configuration in `FILE`"
	p.addAdapterFlags(cmd, &f.adapter, &f.workers)
	flags.Lookup("workers").Usage = "with --adapter or -c: start `N` workers (default 1)"
	complete(cmd, "pool", p.completePool)
	addHostToolFlag(cmd, &f.hostTools)
	for _, name := range []string{"json", "session", "timeout"} {
		complete(cmd, name, cobra.NoFileCompletions)
	}
}

// toolRun is what a command does with a tool, once it has a host.
type toolRun func(ctx context.Context, e backend.Host, f callFlags, tool string, words []string) error

// withTool reads a command line that names a tool, and runs it on its host.
func (p *program) withTool(ctx context.Context, cmd *cobra.Command, f callFlags, args []string, run toolRun) error {
	if f.module != "" {
		args = append([]string{"module:" + f.module}, args...)
	}
	tool, words, err := f.readSource(args)
	if err != nil {
		return err
	}
	f.own = flagsOf(cmd)
	f.given = flagsGiven(cmd)
	err = p.call(ctx, f, tool, words, run)
	return orFile(err, tool, f)
}

func (p *program) call(ctx context.Context, f callFlags, tool string, words []string, run toolRun) (err error) {
	if !arguments.HasFlags(words) { // a tool's flags can't be read without its schema
		if _, _, err := f.readWords(words, arguments.Schema{}); err != nil {
			return err
		}
	}
	if f.timeout == 0 {
		if f.timeout, err = p.timeout(f); err != nil {
			return err
		}
	}
	standIns, err := p.standInTools(f.hostTools)
	if err != nil {
		return err
	}
	e, target, err := p.connect(ctx, f)
	if err != nil {
		p.endPrinted()
		return asCancelled(ctx, err)
	}
	e = &closedOnce{Host: e}
	defer func() {
		closeErr := e.Close()
		if err == nil {
			err = closeErr
		}
		p.endPrinted()
	}()
	if err := offerAll(ctx, e, standIns); err != nil {
		return asCancelled(ctx, unreachable(err, target))
	}
	err = run(ctx, e, f, tool, words)
	err = p.withoutPrinted(err)
	return asCancelled(ctx, unreachable(err, target))
}

// timeout returns the timeout that --set and the environment give the call. Zero leaves the timeout to
// the host.
func (p *program) timeout(f callFlags) (time.Duration, error) {
	c, err := p.settings()
	switch {
	case err != nil:
		return 0, err
	case f.stream && sets(c, "stream_timeout") && c.StreamTimeout != config.Forever:
		return c.StreamTimeout, nil
	case sets(c, "call_timeout") && (!f.stream || !sets(c, "stream_timeout")):
		return c.CallTimeout, nil
	}
	return 0, nil
}

// callDataDir is the data directory of a host that ends with its call. It's empty, and private is
// true, unless the command line names a data directory or an instance.
func (p *program) callDataDir(c *config.Config) (dir string, private bool, err error) {
	if p.opts.dataDir == "" && p.opts.instance == "" {
		return "", true, nil
	}
	dir, err = p.dataDirOf(c)
	return dir, false, err
}

// connect returns the host that the call runs on. The target is empty if the host was started for the call.
func (p *program) connect(ctx context.Context, f callFlags) (backend.Host, string, error) {
	if f.adapter == "" && f.config == "" {
		return p.connectLive(ctx, f)
	}
	l, c, err := p.newLaunch(f.hostFlags)
	if err != nil {
		return nil, "", err
	}
	if p.opts.host != "" {
		return nil, "", output.Usagef("--host names a running host, and --adapter and -c start one: give one of them")
	}
	p.printed = p.toolOutput(l.Logger, sets(c, "log_level"))
	if !f.quiet {
		l.Output = p.printed
	}
	if !sets(c, "log_level") && !f.quiet {
		l.Logger = hclog.NewNullLogger() // the call's own error says what goes wrong
	}
	if c.HTTPListen != "" { // the port belongs to the service that runs with this configuration
		l.Set = append(l.Set, "http_listen=")
	}
	if c.HealthListen != "" {
		l.Set = append(l.Set, "health_listen=", "health_metrics=false")
	}
	if l.Workers == 0 && !c.Multi && !sets(c, "pool_size") {
		l.Workers = 1
	}
	if f.adapter == interpreter.Adapter && len(f.hostTools) > 0 && !sets(c, "host_tools") { // By default it allows none.
		l.Set = append(l.Set, "host_tools="+strings.Join(standInNames(f.hostTools), ","))
	}
	if l.DataDir, l.Private, err = p.callDataDir(c); err != nil {
		return nil, "", err
	}
	if err := p.startDebugging(ctx, f.debug, &l, c); err != nil {
		return nil, "", err
	}
	e, err := p.launch(ctx, l)
	return e, "", err
}

func (p *program) connectLive(ctx context.Context, f callFlags) (backend.Host, string, error) {
	if f.workers != 0 {
		return nil, "", output.Usagef("--workers applies only to a host that this command starts: add --adapter or -c")
	}
	if f.debug != "" {
		return nil, "", output.Usagef("--debug needs a host of its own: name the adapter's file, or start the host with `snakepit serve --debug`")
	}
	p.calling = true
	target, err := p.target()
	if err != nil {
		return nil, "", p.explainJoining(err)
	}
	e, err := p.dialTarget(ctx, target)
	return e, target, p.explainJoining(unreachable(err, target))
}

// invocation reads the tool's arguments by its schema. hidden names the arguments that a flag of the
// command shadows: see shadowed.
func (p *program) invocation(ctx context.Context, e backend.Host, f callFlags, name string, words []string) (inv backend.Invocation, hidden []string, err error) {
	inv = backend.Invocation{
		Tool: name, Pool: f.pool, Session: f.session, Timeout: f.timeout, ID: f.id,
		Caller: f.caller, Priority: int(f.priority), Affinity: string(f.affinity), Availability: string(f.availability),
	}
	tool, waited, err := findTool(ctx, e, inv, f.stream, words)
	if err != nil {
		return inv, nil, err
	}
	if inv.Timeout > 0 {
		inv.Timeout = max(inv.Timeout-waited, time.Nanosecond) // zero would be the host's default
	}
	schema := arguments.NewSchema(tool.InputSchema)
	text, given, err := f.readWords(words, schema)
	if err != nil {
		return inv, nil, err
	}
	inv.Args, err = input.Read(ctx, func() (map[string]any, error) {
		return arguments.Build(text, given, schema, arguments.NewInputs(p.stdin, p.file))
	})
	return inv, shadowed(f.given, schema.Properties(), inv.Args), err
}

// callOn runs the call and prints what it gives.
func (p *program) callOn(ctx context.Context, e backend.Host, f callFlags, name string, words []string) error {
	inv, hidden, err := p.invocation(ctx, e, f, name, words)
	if err != nil {
		return err
	}
	out := &output.Printer{Out: p.stdout, Err: p.stderr, Progress: p.progressView(), JSON: p.json(), Save: f.save}
	if shown, ok := p.printed.(*output.ToolOutput); ok {
		shown.Beside(out.Progress)
	}
	defer out.Progress.End()
	inv.OnProgress = out.Progress.Show
	if f.stream {
		err := printStream(ctx, e, inv, out)
		return explainShadowed(asDeadline(err, inv), hidden)
	}
	result, err := e.Call(ctx, inv)
	if err != nil {
		return explainShadowed(asDeadline(err, inv), hidden)
	}
	if p.printed != nil { // what the tool has printed comes before its result
		err = e.Close()
		p.printed.End()
	}
	p.noteShadowed("call", hidden)
	if printErr := out.Result(result); printErr != nil {
		return printErr
	}
	return err
}

// progressView shows progress, but not where a script reads JSON.
func (p *program) progressView() *output.ProgressBar {
	if p.json() && !output.IsTerminal(p.stderr) {
		return output.NewProgressBar(io.Discard)
	}
	return output.NewProgressBar(p.stderr)
}

func printStream(ctx context.Context, e backend.Host, inv backend.Invocation, out *output.Printer) error {
	for chunk, err := range e.Stream(ctx, inv) {
		if err != nil {
			return err
		}
		if err := out.Chunk(chunk); err != nil {
			return err
		}
	}
	return nil
}

// asDeadline rewords the error of a deadline that ran out on this side, before the host reported it.
// Other errors stay as they are.
func asDeadline(err error, inv backend.Invocation) error {
	if !errors.Is(err, context.DeadlineExceeded) || errdefs.Of(err).Where != (errdefs.Where{}) {
		return err
	}
	e := *errdefs.Of(err)
	e.Message = "the call's deadline has passed"
	return e.At(errdefs.Where{Pool: inv.Pool, Session: inv.Session, Tool: inv.Tool})
}
