package cli

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/arguments"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

// settings returns the knobs that the environment and --set give, without a file.
func (p *program) settings() (*config.Config, error) { return p.configuration("", hostFlags{}) }

// hostFlags are the flags of commands that start a host.
type hostFlags struct {
	skipsSchedules bool

	config  string
	adapter string
	workers int
	watch   bool // of serve
	debug   string
	cluster clusterFlags
	dev     func(*backend.LaunchOptions, *config.Config) // changes the host of serve; may be nil
}

// configuration loads what a file, the environment and the flags say. If only flags are at fault, the
// error is a usage error.
func (p *program) configuration(file string, f hostFlags) (*config.Config, error) {
	src := config.Sources{File: file, Environ: p.environ(), Home: userfile.Home(p.getenv)}
	if file != "" {
		text, err := readConfig(file)
		if err != nil {
			return nil, err
		}
		src.YAML = text
	}
	src.Flags = p.setFlags()
	if f.adapter != "" {
		src.Flags = append(src.Flags, config.Flag{Name: "--adapter", Pair: "adapter=" + f.adapter, One: true})
	}
	if f.workers != 0 {
		src.Flags = append(src.Flags, config.Flag{Name: "--workers", Pair: "pool_size=" + strconv.Itoa(f.workers), One: true})
	}
	src.Flags = append(src.Flags, f.cluster.knobs()...)
	c, err := config.Load(src)
	faults := config.FaultsIn(err)
	otherThanFlags := slices.ContainsFunc(faults, func(f config.Fault) bool { return f.Origin.Kind != config.FromFlag })
	if len(faults) > 0 && !otherThanFlags {
		return nil, output.AsUsage(err)
	}
	return c, err
}

// setFlags returns the knobs of --set.
func (p *program) setFlags() []config.Flag {
	var all []config.Flag
	for _, pair := range p.opts.set {
		all = append(all, config.Flag{Name: "--set", Pair: pair})
	}
	return all
}

func readConfig(file string) ([]byte, error) {
	if err := refusePipe(file); err != nil {
		return nil, err
	}
	f, err := os.Open(file)
	if err != nil {
		var path *fs.PathError
		if errors.As(err, &path) {
			err = path.Err
		}
		return nil, output.Usagef("configuration %s: %w", file, err)
	}
	defer func() { _ = f.Close() }() // it was only read
	return arguments.ReadBounded(f, file)
}

// refusePipe refuses what can't be read again. It opens nothing: that would wait for a pipe's writer,
// and no signal could end that wait.
func refusePipe(file string) error {
	if st, err := os.Stat(file); err == nil && !st.Mode().IsRegular() {
		return output.Usagef("configuration %s: it must be a regular file, so that a reload can read it again", file)
	}
	return nil
}

// sets reports whether a knob was set, by hand or by the environment.
func sets(c *config.Config, knob string) bool {
	origin := c.Origin(knob)
	if len(c.Pools) > 0 && origin.Kind == "" {
		origin = c.Pools[0].Origin(knob)
	}
	switch origin.Kind {
	case config.FromFile, config.FromEnviron, config.FromFlag, config.FromOverride:
		return true
	case config.FromDefault, config.Derived:
	}
	return false
}

// completeKnob completes a knob's name, then its value where there is a choice.
func completeKnob(_ *cobra.Command, _ []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	name, _, hasValue := strings.Cut(word, "=")
	var found []cobra.Completion
	for _, k := range config.Knobs() {
		if !hasValue && strings.HasPrefix(k.Name, word) {
			found = append(found, cobra.CompletionWithDesc(k.Name+"=", k.Text))
		}
		for _, value := range knobValues(k) {
			if hasValue && name == k.Name && strings.HasPrefix(k.Name+"="+value, word) {
				found = append(found, k.Name+"="+value)
			}
		}
	}
	if hasValue {
		return found, cobra.ShellCompDirectiveNoFileComp
	}
	return found, cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveNoFileComp
}

func knobValues(k config.Knob) []string {
	if k.Kind == config.Bool {
		return []string{"true", "false"}
	}
	values := slices.Clone(k.Choices)
	if k.Kind != config.Choice && len(k.Words) > 0 {
		values = append(values, k.Words[0].Text)
	}
	return values
}

// logger writes to stderr what a level lets through.
func (p *program) logger(level string) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{
		Name: "snakepit", Output: output.LogWriter{W: p.stderr}, Level: hclog.LevelFromString(level), JSONFormat: p.json(),
	})
}
