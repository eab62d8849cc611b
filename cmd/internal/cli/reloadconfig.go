package cli

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// hangupReload is what a host prints on stderr after a SIGHUP.
type hangupReload struct {
	Reload backend.ConfigReload `json:"reload" doc:"the outcome of the reload"`
}

func (p *program) reloadConfig(ctx context.Context, e backend.Host) error {
	stopShowing := p.showBuilds(ctx, e)
	r, err := e.ReloadConfig(ctx)
	stopShowing()
	if err != nil {
		return err
	}
	if p.json() {
		err = output.JSON(p.stdout, r.Listed())
	} else {
		err = printReload(p.stdout, r)
	}
	if err == nil && len(r.Failures) > 0 {
		err = errdefs.New(errdefs.StartFailed, "%s couldn't start new workers, and kept the old ones", output.Count(len(r.Failures), "pool", "s"))
	}
	return err
}

// printReload prints a line for each change, and for each warning and each pool that failed.
func printReload(w io.Writer, r backend.ConfigReload) error {
	if len(r.Changes) == 0 {
		if _, err := fmt.Fprintln(w, "nothing has changed"); err != nil {
			return err
		}
	}
	for _, c := range r.Changes {
		name := c.Knob
		switch {
		case c.Knob == "pools": // the whole pool is new or gone
			name += "." + c.Pool
		case c.Pool != "":
			name = c.Pool + "." + name
		}
		note := ""
		switch {
		case !c.Applied:
			note = " (left as it is until a restart or `snakepit upgrade`)"
		case c.Effect == string(config.ByWorkers):
			note = " (by new workers)"
		}
		if _, err := fmt.Fprintf(w, "%s: %s -> %s%s\n", output.Clean(name), output.Clean(c.Old), output.Clean(c.New), note); err != nil {
			return err
		}
	}
	for _, text := range r.Warnings {
		if _, err := fmt.Fprintf(w, "warning: %s\n", output.Clean(text)); err != nil {
			return err
		}
	}
	for _, f := range r.Failures {
		if _, err := fmt.Fprintf(w, "pool %s keeps its workers: %s: %s\n", output.Clean(f.Where["pool"]), f.Reason, output.Clean(f.Message)); err != nil {
			return err
		}
	}
	return nil
}

// awaitHangup gives the signals by which a host is told to read its configuration
// again. Without a file there's none to read, and the signal ends the host in order.
func (p *program) awaitHangup(file string) <-chan os.Signal {
	if file == "" {
		return nil
	}
	c := make(chan os.Signal, 1)
	p.hangups(c)
	return c
}

// reloadAfterHangup has the host read its configuration again, and tells on stderr what came of it.
func (p *program) reloadAfterHangup(ctx context.Context, h backend.LocalHost) error {
	r, err := h.ReloadConfig(ctx)
	switch {
	case err != nil:
		output.PrintError(p.stderr, err, p.json())
	case p.json():
		_ = output.JSON(p.stderr, hangupReload{r.Listed()}) // a failed write can't be reported
	default:
		_ = printReload(p.stderr, r) // as above
	}
	return err
}
