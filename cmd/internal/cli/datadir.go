package cli

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// dataDir returns the host's data directory. If an instance is named, that is the instance's
// directory.
func (p *program) dataDir() (string, error) {
	c, err := p.location()
	if err != nil {
		return "", err
	}
	return p.dataDirOf(c)
}

// location reads where the host of a configuration keeps its state. The configuration is the file of
// -c, or else the file of SNAKEPIT_CONFIG.
func (p *program) location() (*config.Config, error) {
	file, err := p.configFile(p.opts.config)
	if err != nil {
		return nil, err
	}
	return p.locate(file)
}

func (p *program) locate(file string) (*config.Config, error) {
	src := config.Sources{Environ: p.environ(), Home: userfile.Home(p.getenv), Flags: p.setFlags()}
	if err := refusePipe(file); err != nil {
		return nil, err
	}
	c, err := discover.Locate(src, file)
	if err != nil && len(config.FaultsIn(err)) == 0 {
		return nil, output.AsUsage(errors.New(errdefs.Of(err).Message))
	}
	return c, err
}

// dataDirOf returns the data directory of a host with the configuration c. The flags --data-dir and
// --instance override c.
func (p *program) dataDirOf(c *config.Config) (string, error) {
	place, err := p.placeOf(c)
	return place.Dir, err
}

func (p *program) placeOf(c *config.Config) (discover.Place, error) {
	place, err := discover.PlaceOf(c, p.opts.dataDir, p.opts.instance, p.getenv)
	return place, asNoPlace(err)
}

// baseDir returns the data directory without regard to any instance.
func (p *program) baseDir() (string, error) {
	c, err := p.location()
	if err != nil {
		return "", err
	}
	dir, err := discover.BaseDir(c, p.opts.dataDir, p.getenv)
	return dir, asNoPlace(err)
}

// asNoPlace says how to name a data directory where there is none.
func asNoPlace(err error) error {
	if errors.Is(err, discover.ErrNoHome) {
		return output.Usagef("%w: say where the host keeps its data with --data-dir DIR", err)
	}
	if err != nil {
		return output.AsUsage(err)
	}
	return nil
}

// instanceName is a flag that takes the name of an instance.
type instanceName struct{ value *string }

var _ pflag.Value = (*instanceName)(nil)

func (n *instanceName) String() string { return *n.value }
func (n *instanceName) Type() string   { return "name" }

func (n *instanceName) Set(text string) error {
	if _, err := discover.InstanceDir(".", text); err != nil {
		return errors.New("want up to 64 letters, digits, '_', '.' and '-', a letter or digit first")
	}
	*n.value = text
	return nil
}

// completeInstance completes the names of the instances that there are.
func (p *program) completeInstance(_ *cobra.Command, _ []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names []cobra.Completion
	if dir, err := p.baseDir(); err == nil {
		for _, name := range discover.Instances(dir) {
			if strings.HasPrefix(name, word) {
				names = append(names, name)
			}
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
