package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/internal/output"
)

// program is one run of the command line, with everything that it touches.
type program struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	getenv         func(string) string
	environ        func() []string
	hangups        func(chan<- os.Signal) // asks for SIGHUP
	force          <-chan struct{}        // closed by the second signal
	upgrades       <-chan struct{}        // gets SIGUSR2
	dial           func(ctx context.Context, target string) (backend.Host, error)
	launch         func(ctx context.Context, l backend.LaunchOptions) (backend.LocalHost, error)
	runCleanup     func(ctx context.Context, cfg assembly.CleanupConfig) (assembly.Report, error)
	detect         func(ctx context.Context) (hardware.Hardware, error)
	offline        offline // what is done to the data directory of a stopped host

	printed  toolOutput              // what the tools of call's own host print; nil: there's no such host
	terminal *debugTerminal          // for pdb at a breakpoint; nil: there is none
	onReady  func(backend.LocalHost) // called when serve has said that it's ready; may be nil
	opts     options
	started  bool           // a command's own code has run, so the command line was right
	anyHost  bool           // the command may talk to a host that nobody has named
	calling  bool           // the command runs a tool, so anyHost holds only if no other host can be meant
	found    *discover.Host // the unnamed host that the command talks to; nil: there is none
}

// options are the flags of every command.
type options struct {
	dataDir  string
	instance string
	config   string
	host     string
	set      []string
	output   string
}

func newProgram(stdin io.Reader, stdout, stderr io.Writer) *program {
	return &program{
		stdin:      stdin,
		stdout:     stdout,
		stderr:     stderr,
		getenv:     os.Getenv,
		environ:    os.Environ,
		hangups:    func(chan<- os.Signal) {},
		dial:       backend.Dial,
		launch:     backend.Launch,
		runCleanup: assembly.Cleanup,
		detect:     hardware.New().Detect,
		offline:    offlineHosts{},
	}
}

// run runs one command line and returns the exit code. When ctx is done a call is
// cancelled and a host drained.
func (p *program) run(ctx context.Context, args []string) int {
	root := p.root()                                               //nolint:contextcheck // the commands get ctx from ExecuteContextC
	p.addToolFlags(root, args)                                     //nolint:contextcheck // completion has no context of its own
	root.SetArgs(append([]string{}, markToolFlags(root, args)...)) // never nil: cobra would take the process's own
	cmd, err := root.ExecuteContextC(ctx)
	p.terminal.close()
	if err != nil && !p.started {
		err = p.usage(cmd, err)
	}
	output.PrintError(p.stderr, err, p.wantsJSON(args))
	p.noteFound(err)
	return exitCode(err)
}

// usage marks an error that was found before a command began.
func (p *program) usage(cmd *cobra.Command, err error) error {
	var known *output.UsageError
	if errors.As(err, &known) {
		return err
	}
	text := strings.TrimSpace(err.Error())
	if !strings.Contains(text, "--help") {
		text += "\nSee `" + cmd.CommandPath() + " --help`."
	}
	return output.AsUsage(errors.New(text))
}

// wantsJSON reports whether the command line asks for JSON. It also looks at the words themselves,
// since cobra never reads the flags behind a wrong flag.
func (p *program) wantsJSON(args []string) bool {
	if p.opts.output != "" && p.started {
		return p.opts.output == outputJSON
	}
	for i, a := range args {
		if slices.Contains([]string{"-ojson", "-o=json", "--output=json"}, a) {
			return true
		}
		if a == outputJSON && i > 0 && (args[i-1] == "-o" || args[i-1] == "--output") {
			return true
		}
	}
	return false
}

// The values of --output.
const (
	outputText = "text"
	outputJSON = "json"
)

func (p *program) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "snakepit",
		Short: "Run Python tools safely and fast",
		Long: `Snakepit runs Python tools in pools of worker processes.

snakepit serve starts a host, which owns the workers. Most other commands talk to a running host.
Name that host with --host, --data-dir or -c, or with SNAKEPIT_HOST or SNAKEPIT_CONFIG. Otherwise a
command uses the host of the default data directory. If none runs there, a command that doesn't
change the host itself, such as call, uses the only host that you run on this machine. A call
does so only if no host has ever used the default data directory, since that host may be restarting.
snakepit help NAME explains a command, a knob or an error, and snakepit manual prints the guides.

Results go to stdout, everything else to stderr. The exit code is 0 for success, 1 if the command
failed, and 2 if the command line is wrong.`,
		Example: `  snakepit call tools.py add a=1 b=2     start a host for a single call
  snakepit serve tools.py --workers 4    start a host that runs until Ctrl-C
  snakepit call add a=1 b=2              call a tool on that host`,
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.SetIn(p.stdin)
	root.SetOut(p.stdout)
	root.SetErr(p.stderr)
	root.SetHelpFunc(printHelp)
	help := p.helpCommand()
	root.SetHelpCommand(help) // not cobra's own
	root.SetFlagErrorFunc(explainFlag)
	p.addGlobalFlags(root)
	p.runAlone(root)
	finds := p.findsOnlyHost
	addGroup(root, "Start", p.installSDKCommand(), p.genCommand(), p.setupCommand(), p.packCommand(), p.devCommand(), p.serveCommand(), p.stopCommand())
	addGroup(root, "Call",
		finds(p.callCommand()), finds(p.submitCommand()), finds(p.resultCommand()), finds(p.toolsCommand()), finds(p.replCommand()), finds(p.mcpCommand()),
		finds(p.benchCommand()))
	addGroup(root, "Watch",
		finds(p.statusCommand()), finds(p.topCommand()), finds(p.poolsCommand()), finds(p.workersCommand()), finds(p.sessionsCommand()),
		finds(p.jobsCommand()), finds(p.callsCommand()), finds(p.eventsCommand()), p.logsCommand())
	addGroup(root, "Debug", p.doctorCommand(), finds(p.stackCommand()), finds(p.profileCommand()), p.crashesCommand(), p.hardwareCommand())
	addGroup(root, "Change",
		p.configCommand(), p.reloadCommand(), p.upgradeCommand(), p.drainCommand(), p.killCommand(), p.accessTokenCommand(), p.pageCommand(), p.cleanupCommand())
	addGroup(root, "Cluster", p.clusterCommand(), p.deployCommand())
	addGroup(root, "Look up", help, p.manualCommand(), p.versionCommand(), p.completionCommand())
	return root
}

// addGroup adds commands that the help lists under one title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
}

func (p *program) addGlobalFlags(root *cobra.Command) {
	flags := root.PersistentFlags()
	flags.SortFlags = false
	p.addFolderFlag(root, flags, &p.opts.dataDir, "data-dir", "the host's data directory `DIR` (default ~/.local/state/snakepit)")
	flags.Var(&instanceName{&p.opts.instance}, "instance", "`NAME` of the host, if several share a data directory")
	flags.VarP(&pathFlag{&p.opts.config, p.file}, "config", "c", "talk to the host that runs with the configuration `FILE` (default: $SNAKEPIT_CONFIG)")
	flags.Var(&pathFlag{&p.opts.host, p.file}, "host", "talk to the host at `ADDR[,ADDR]`: a socket's path, HOST:PORT or a URL")
	flags.StringArrayVar(&p.opts.set, "set", nil, "set a knob, as `KNOB=VALUE`; can be repeated")
	p.opts.output = outputText
	flags.VarP(&choice{&p.opts.output, []string{outputText, outputJSON}}, "output", "o", "output format (default text)")
	complete(root, "output", cobra.FixedCompletions([]string{outputText, outputJSON}, cobra.ShellCompDirectiveNoFileComp))
	complete(root, "instance", p.completeInstance)
	complete(root, "config", yamlFiles)
	complete(root, "set", completeKnob)
}

// command makes a subcommand of cmd and run. An error of run is a failure. Any error that comes before
// run begins is wrong usage.
func (p *program) command(cmd *cobra.Command, run func(ctx context.Context, args []string) error) *cobra.Command {
	cmd.Flags().SortFlags = false
	cmd.DisableFlagsInUseLine = true
	cmd.Args = orHelp(cmd.Args)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p.started = true
		return run(cmd.Context(), args)
	}
	return cmd
}

// complete gives a flag its completion. It can't fail: the flag exists, and has no completion yet.
func complete(cmd *cobra.Command, flag string, f cobra.CompletionFunc) {
	_ = cmd.RegisterFlagCompletionFunc(flag, f)
}

// choice is a flag with a list of allowed values.
type choice struct {
	value   *string
	allowed []string
}

var _ pflag.Value = (*choice)(nil)

func (c *choice) String() string { return *c.value }
func (c *choice) Type() string   { return strings.Join(c.allowed, "|") }

func (c *choice) Set(text string) error {
	if !slices.Contains(c.allowed, text) {
		return wantOneOf(text, c.allowed)
	}
	*c.value = text
	return nil
}
