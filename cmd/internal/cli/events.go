package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type eventFlags struct {
	follow bool
	pool   string
	kinds  []string
}

func (p *program) eventsCommand() *cobra.Command {
	var f eventFlags
	cmd := p.command(&cobra.Command{
		Use:   "events [-f] [--pool P] [--kind K[,K]]",
		Short: "Show what has happened to workers, pools and the cluster",
		Long: `Show what has happened in the running host, oldest first: workers that started, died or were
replaced, full queues, reloads, nodes that went down, sessions that moved, and the events of
adapters. The host remembers the last 1,000 since its start.
snakepit manual metrics lists the kinds.`,
		Example: `  snakepit events
  snakepit events -f --kind worker_died,worker_killed -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		if err := f.checkKinds(); err != nil {
			return err
		}
		return withHostAs(ctx, p, "this host tells no events", func(ctx context.Context, h eventHost) error { return p.events(ctx, h, f) })
	})
	cmd.Flags().BoolVarP(&f.follow, "follow", "f", false, "go on with new events, until Ctrl-C or the host's end")
	cmd.Flags().StringVar(&f.pool, "pool", "", "only pool `P`")
	cmd.Flags().StringSliceVar(&f.kinds, "kind", nil, "only the kinds `K[,K]`")
	complete(cmd, "pool", p.completePool)
	complete(cmd, "kind", cobra.FixedCompletions(eventKinds(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

type eventHost interface {
	backend.Host
	backend.EventSource
}

func eventKinds() (all []string) {
	for _, e := range events.Catalogue() {
		all = append(all, string(e.Kind))
	}
	return all
}

// checkKinds refuses a kind that the catalogue lacks. It also rewrites f.kinds in the catalogue's
// spelling.
func (f eventFlags) checkKinds() error {
	for i, given := range f.kinds {
		f.kinds[i] = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(given)), "-", "_")
		if !slices.Contains(eventKinds(), f.kinds[i]) {
			hint := nearest.Hint(f.kinds[i], slices.Values(eventKinds()))
			return output.Usagef("--kind %q isn't a kind of event: %s", given, cmp.Or(hint, "`snakepit manual metrics` lists them"))
		}
	}
	return nil
}

func (f eventFlags) shows(e events.Event) bool {
	if e.Kind == events.Missed {
		return true
	}
	poolFits := f.pool == "" || e.Pool == f.pool
	kindFits := len(f.kinds) == 0 || slices.Contains(f.kinds, string(e.Kind))
	return poolFits && kindFits
}

func (p *program) events(ctx context.Context, h eventHost, f eventFlags) error {
	if f.pool != "" {
		if err := checkPool(ctx, h, f.pool); err != nil {
			return err
		}
	}
	for e, err := range h.ReadEvents(ctx, f.follow) {
		if err != nil && errdefs.ReasonOf(err) == errdefs.Draining {
			break
		}
		if err == nil && f.shows(e) {
			err = p.printEvent(e)
		}
		if err != nil {
			return output.UnlessDone(ctx, err)
		}
	}
	return nil
}

func (p *program) printEvent(e events.Event) error {
	if p.json() {
		if e.Fields == nil {
			e.Fields = map[string]string{}
		}
		return output.JSONLine(p.stdout, e)
	}
	parts := []string{cmp.Or(e.Worker, e.Pool), cmp.Or(e.Detail, e.Reason)}
	if e.Detail == "" { // a detail would already say what the fields have
		for _, key := range slices.Sorted(maps.Keys(e.Fields)) {
			parts = append(parts, fmt.Sprintf("%s=%q", key, e.Fields[key]))
		}
	}
	text := strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "  ")
	_, err := fmt.Fprintln(p.stdout, output.Clean(fmt.Sprintf("%s  %-19s  %s", e.At.Local().Format(time.DateTime), e.Kind, text)))
	return err
}
