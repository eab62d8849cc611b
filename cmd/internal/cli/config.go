package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/s3"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) configCommand() *cobra.Command {
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:   "config",
		Short: "Check, show and translate configurations",
		Long: `Check, show and translate configurations. These commands need no running host.

-c FILE names the file; without it the variable SNAKEPIT_CONFIG does. Environment variables
(SNAKEPIT_QUEUE_SIZE=50) override the file, and --set overrides both. snakepit manual configuration lists
every knob.`,
		Example: `  snakepit config defaults > snakepit.yaml
  snakepit config check snakepit.yaml
  snakepit serve -c snakepit.yaml`,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(context.Context, []string) error {
		printHelp(cmd, nil)
		return nil
	})
	cmd.AddCommand(p.configCheckCommand(), p.configShowCommand(), p.configSchemaCommand(), p.configDefaultsCommand(), p.configMigrateCommand(), p.hiddenHelp())
	return cmd
}

// addConfigFlag adds -c.
func (p *program) addConfigFlag(cmd *cobra.Command, file *string) {
	cmd.Flags().VarP(&pathFlag{file, p.file}, "config", "c", "configuration `FILE`, in YAML (default: $SNAKEPIT_CONFIG)")
	complete(cmd, "config", cobra.FixedCompletions([]string{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt))
}

func yamlFiles(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return []cobra.Completion{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
}

func (p *program) configCheckCommand() *cobra.Command {
	var file string
	cmd := p.command(&cobra.Command{
		Use:   "check [FILE]",
		Short: "Check a configuration",
		Long: `Check a configuration, and print all errors at once, each with its line. The exit code is 1 if there
are any. A value that is allowed but doubtful gives only a warning. So does an adapter or an
interpreter that this machine doesn't have.`,
		Example: `  snakepit config check snakepit.yaml
  snakepit config check -o json snakepit.yaml`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: yamlFiles,
	}, func(_ context.Context, args []string) error {
		file, err := p.configArgument(file, args)
		if err != nil {
			return err
		}
		return p.configCheck(file)
	})
	p.addConfigFlag(cmd, &file)
	return cmd
}

// checkView is what `config check -o json` shows.
type checkView struct {
	File     string      `json:"file" doc:"the file that was checked"`
	OK       bool        `json:"ok" doc:"no error was found"`
	Pools    []string    `json:"pools" doc:"names of the pools"`
	Warnings []faultView `json:"warnings" doc:"values that are allowed but doubtful"`
	Errors   []faultView `json:"errors" doc:"what is wrong"`
}

type faultView struct {
	File    string `json:"file,omitempty" doc:"the file; absent if the value comes from elsewhere"`
	Line    int    `json:"line,omitempty" doc:"its line there"`
	From    string `json:"from" doc:"the source: a file's line, a variable or a flag"`
	Knob    string `json:"knob,omitempty" doc:"the knob's name"`
	Message string `json:"message" doc:"what is wrong"`
}

func viewFault(f config.Fault) faultView {
	v := faultView{Line: f.Origin.Line, From: f.Origin.String(), Knob: f.Key, Message: f.Text}
	if f.Origin.Kind == config.FromFile {
		v.File = f.Origin.Name
	}
	return v
}

func (p *program) configCheck(file string) error {
	if file == "" {
		return output.Usagef("say which file: snakepit config check FILE (%s)", p.lookedForFile())
	}
	c, err := p.configuration(file, hostFlags{})
	faults := config.FaultsIn(err)
	if err == nil {
		faults, err = httpFaults(c)
	}
	view := checkView{File: file, OK: err == nil, Pools: []string{}, Warnings: []faultView{}, Errors: []faultView{}}
	for _, f := range faults {
		view.Errors = append(view.Errors, viewFault(f))
	}
	if err == nil {
		for _, w := range p.configWarnings(file, c) {
			view.Warnings = append(view.Warnings, viewFault(config.Fault(w)))
		}
		for _, pool := range c.Pools {
			view.Pools = append(view.Pools, pool.Name)
		}
	}
	if p.json() {
		if perr := output.JSON(p.stdout, view); perr != nil {
			return perr
		}
		return err
	}
	if err != nil {
		return err
	}
	return printChecked(p.stdout, p.stderr, view)
}

// httpFaults finds knobs of http_listen with which serve starts on no machine. Loading accepts them,
// because the commands that don't open the port can use such a file.
func httpFaults(c *config.Config) (config.Faults, error) {
	if c.HTTPListen == "" {
		return nil, nil
	}
	if err := assembly.CheckHTTPKnobs(c); err != nil {
		return config.Faults{{Origin: c.Origin("http_listen"), Key: "http_listen", Text: errdefs.Of(err).Message}}, err
	}
	return nil, nil
}

// configWarnings are the configuration's warnings, and adapters and interpreters that are missing here.
func (p *program) configWarnings(file string, c *config.Config) []config.Warning {
	all := c.Warnings
	if len(c.Pools) == 0 {
		return all
	}
	err := assembly.Check(assembly.Config{File: file, Environ: p.environ(), Set: p.opts.set, S3: s3.Driver()})
	if err != nil {
		all = append(all, config.Warning{Origin: config.Origin{Kind: config.FromFile, Name: file}, Text: "on this machine: " + errdefs.Of(err).Message})
	}
	return all
}

func printChecked(stdout, stderr io.Writer, v checkView) error {
	for _, w := range v.Warnings {
		if err := printWarning(stderr, w); err != nil {
			return err
		}
	}
	pools := "no pool: give serve an --adapter, or deploy a folder"
	if len(v.Pools) > 0 {
		pools = output.Count(len(v.Pools), "pool", "s") + ": " + strings.Join(v.Pools, ", ")
	}
	_, err := fmt.Fprintf(stdout, "%s is fine (%s)\n", output.Clean(v.File), output.Clean(pools))
	return err
}

func printWarning(w io.Writer, v faultView) error {
	text := v.Message
	if v.Knob != "" {
		text = v.Knob + ": " + text
	}
	_, err := fmt.Fprintf(w, "warning: %s: %s\n", output.Clean(v.From), output.Clean(text))
	return err
}

func (p *program) configShowCommand() *cobra.Command {
	var file string
	cmd := p.command(&cobra.Command{
		Use:   "show [FILE]",
		Short: "Show every value and where it comes from",
		Long: `Show the value of every knob and where it comes from: the default, a line of the file, an
environment variable, a flag, or another knob. The output is itself a configuration file. But it has
asterisks in place of join_token, and of the workers' variables whose names look like secrets. Fill
in these values again before you give the file to a host.`,
		Example: `  snakepit config show snakepit.yaml
  snakepit config show --set timeout_profile=batch`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: yamlFiles,
	}, func(_ context.Context, args []string) error {
		file, err := p.configArgument(file, args)
		if err != nil {
			return err
		}
		if file == "" {
			_, _ = fmt.Fprintf(p.stderr, "snakepit: no file was given, and %s: this is what holds without one\n", p.lookedForFile()) // a failed write can't be reported
		}
		return p.configShow(file)
	})
	p.addConfigFlag(cmd, &file)
	return cmd
}

func (p *program) configShow(file string) error {
	c, err := p.configuration(file, hostFlags{})
	if err != nil {
		return err
	}
	if !p.json() {
		_, err := io.WriteString(p.stdout, output.Clean(c.YAML()))
		return err
	}
	view := configView{File: c.File, Host: viewValues(c.Values()), Pools: []poolValues{}}
	for _, pool := range c.Pools {
		view.Pools = append(view.Pools, poolValues{viewValues(pool.Values()), pool.Name})
	}
	return output.JSON(p.stdout, view)
}

// configView is what `config show -o json` shows.
type configView struct {
	File  string               `json:"file" doc:"the configuration file; empty: none"`
	Host  map[string]knobValue `json:"host" doc:"the host's knobs by name; if the configuration has no pools, the knobs of pools are here too"`
	Pools []poolValues         `json:"pools" doc:"the pools"`
}

type poolValues struct {
	Knobs map[string]knobValue `json:"knobs" doc:"the pool's knobs by name"`
	Name  string               `json:"name" doc:"the pool's name"`
}

type knobValue struct {
	From  string `json:"from" doc:"where the value comes from"`
	Value any    `json:"value" doc:"the value; a time is in seconds, and null means no limit"`
}

func viewValues(all []config.Value) map[string]knobValue {
	view := map[string]knobValue{}
	for _, v := range all {
		view[v.Knob.Name] = knobValue{v.From.String(), v.Plain}
	}
	return view
}

func (p *program) configSchemaCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of configurations",
		Long: `Print the JSON Schema of configuration files, with which an editor can complete and check them. The
schema accepts a few files that a host refuses. snakepit config check is exact.`,
		Example:           `  snakepit config schema > snakepit.schema.json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(context.Context, []string) error {
		schema, err := config.Schema()
		if err != nil {
			return err
		}
		_, err = p.stdout.Write(append(schema, '\n'))
		return err
	})
}

func (p *program) configDefaultsCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:               "defaults",
		Short:             "Print a configuration to start from",
		Long:              `Print a configuration with every knob at its default, and a comment that says what it does.`,
		Example:           `  snakepit config defaults > snakepit.yaml`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(context.Context, []string) error {
		if !p.json() {
			_, err := io.WriteString(p.stdout, config.DefaultsYAML())
			return err
		}
		return output.JSON(p.stdout, viewKnobs())
	})
}

// knobView is a knob as `config defaults -o json` shows it.
type knobView struct {
	Name    string   `json:"name" doc:"the knob's name"`
	Aliases []string `json:"aliases" doc:"other names that are read"`
	Kind    string   `json:"kind" doc:"type of its value"`
	Default string   `json:"default" doc:"default value"`
	Range   string   `json:"range" doc:"values that are allowed"`
	Scope   string   `json:"scope" doc:"host or pool"`
	Layer   string   `json:"layer" doc:"its section in the manual's page configuration"`
	Change  string   `json:"change" doc:"what a running host needs for a new value: at once, new workers or restart"`
	Text    string   `json:"text" doc:"what it does"`
}

func viewKnobs() []knobView {
	var all []knobView
	for _, k := range config.Knobs() {
		v := knobView{k.Name, []string{}, string(k.Kind), k.Default, k.Range(), string(k.Scope), k.Layer, string(k.Effect), k.Text}
		for _, a := range k.Aliases {
			v.Aliases = append(v.Aliases, a.Name)
		}
		all = append(all, v)
	}
	return all
}
