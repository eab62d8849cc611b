package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// findsOnlyHost marks a command that may talk to a host which nobody has named, if it's the only
// one that runs. A command that changes or ends something isn't marked, because its user may mean
// a host that has just ended.
func (p *program) findsOnlyHost(cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p.anyHost = true
		return run(cmd, args)
	}
	return cmd
}

// target returns the address of the running host. Flags say which host is meant, or else variables do.
// Without either, it's the host of the default data directory, or else the only host that runs.
func (p *program) target() (string, error) {
	switch p.namesAddress() {
	case "--host":
		return p.opts.host, nil
	case discover.HostVariable:
		return p.file(p.getenv(discover.HostVariable))
	}
	place, err := p.place()
	if err != nil {
		return "", err
	}
	found, err := discover.Find(place, p.getenv)
	meansAbsentHost := p.calling && found.Expected // the place's own host may be restarting
	switch {
	case len(found.Others) > 0:
		return "", withHintOf(err, "choose one, as with "+flagFor(found.Others[0]))
	case err != nil:
		return "", noHost("%s", errdefs.Of(err).Message)
	case found.Elsewhere && meansAbsentHost:
		return "", withHintOf(found.NotElsewhere(place), "a host has run here and may be restarting, so name the other host if you mean it: "+flagFor(found.Host))
	case found.Elsewhere && !p.anyHost:
		return "", withHintOf(found.NotElsewhere(place), "this command may change a host, so name that host if you mean it: "+flagFor(found.Host))
	case found.Elsewhere:
		p.found = &found.Host
	}
	return discover.SocketTarget(found.Host.Socket), nil
}

// namesAddress returns the flag or the variable that names the host by an address, or "" if neither
// does.
func (p *program) namesAddress() string {
	switch {
	case p.opts.host != "":
		return "--host"
	case p.getenv(discover.HostVariable) != "" && !p.namesPlace():
		return discover.HostVariable
	}
	return ""
}

// place is where the running host that is meant keeps its state. A file of SNAKEPIT_CONFIG that can't
// be read is a warning: the host may run with another configuration.
func (p *program) place() (discover.Place, error) {
	c, err := p.location()
	if err != nil && p.opts.config == "" && p.getenv(configVariable) != "" {
		_, _ = fmt.Fprintf(p.stderr, "warning: %s isn't used to find the host: %s\n", configVariable, output.Clean(err.Error())) // a failed write can't be reported
		c, err = p.locate("")
	}
	if err != nil {
		return discover.Place{}, err
	}
	return p.placeOf(c)
}

// noteFound says which host a command that failed has talked to, if nobody had named it.
func (p *program) noteFound(err error) {
	var e *errdefs.Error // what else goes wrong, as a closed pipe, has nothing to do with the host
	if errors.As(err, &e) && p.found != nil && !p.json() {
		_, _ = fmt.Fprintf(p.stderr, "  the host is %s, the only one that runs here\n", output.Clean(p.found.String())) // a failed write can't be reported
	}
}

// logDir is the folder of the workers' logs. They outlive their host, so the only host that runs
// counts only if there are no logs in the default data directory.
func (p *program) logDir() (string, error) {
	place, err := p.place()
	if err != nil {
		return "", err
	}
	dir := assembly.LogDir(place.Dir)
	if _, err := os.Stat(dir); err == nil || place.Named {
		return dir, nil
	}
	if found, err := discover.Find(place, p.getenv); err == nil && found.Host.DataDir != "" {
		return assembly.LogDir(found.Host.DataDir), nil
	}
	return dir, nil
}

// flagFor is the flag that names a host.
func flagFor(h discover.Host) string {
	if h.DataDir == "" {
		return "--host " + h.Socket
	}
	return "--data-dir " + h.DataDir
}

func withHintOf(err error, hint string) error {
	e := *errdefs.Of(err)
	e.Hint = hint
	return &e
}

// noHost says that there is no running host, and how to get one.
func noHost(format string, args ...any) *errdefs.Error {
	e := errdefs.New(errdefs.HostUnreachable, format, args...)
	e.Hint = "start one with `snakepit serve FILE.py`, or say where it is with --data-dir or --host"
	return e
}
