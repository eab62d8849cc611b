package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
)

// poolKnobs is what `pools set` shows.
type poolKnobs struct {
	Knobs    map[string]string `json:"knobs" doc:"all values that pools set holds for this pool, by the knob's name"`
	Pool     string            `json:"pool" doc:"the pool"`
	Warnings []string          `json:"warnings" doc:"warnings about the values"`
}

// removedKnobs is what `pools unset` shows.
type removedKnobs struct {
	Knobs []string `json:"knobs" doc:"names of the knobs whose values were removed"`
	Pool  string   `json:"pool" doc:"the pool"`
}

func (p *program) poolsSetCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "set POOL KNOB=VALUE...",
		Short: "Set a pool's knobs on all hosts of the cluster",
		Long: `Set knobs of a pool on all hosts of the cluster. The values override each host's file, environment
and flags. They apply at once and survive restarts, until you run snakepit pools unset. This also
works for a single host that isn't in a cluster.

All values are checked first, and if one is wrong, nothing changes. You can set only the knobs that
apply "at once", which snakepit help KNOB tells. If a value contradicts another knob
in a host's own configuration, that host keeps its own value. It says so in its log and in snakepit
pools overrides.`,
		Example: `  snakepit pools set default pool_size=8
  snakepit pools set ml min_size=1 max_size=6 queue_timeout=30s`,
		Args:              cobra.MinimumNArgs(2),
		ValidArgsFunction: p.completeOverride,
	}, func(ctx context.Context, args []string) error {
		knobs, err := parseKnobs(args[1:])
		if err != nil {
			return err
		}
		return p.withOverrides(ctx, func(ctx context.Context, h backend.OverrideStore) error { return p.poolsSet(ctx, h, args[0], knobs) })
	})
}

func (p *program) poolsUnsetCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "unset POOL [KNOB...]",
		Short: "Remove knobs that were set with pools set",
		Long: `Remove values that were set for a pool with snakepit pools set. If you name no knob, all of the
pool's values are removed. Each host then goes back to its own configuration for these knobs.`,
		Example: `  snakepit pools unset default pool_size
  snakepit pools unset ml`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: p.completeOverridden,
	}, func(ctx context.Context, args []string) error {
		return p.withOverrides(ctx, func(ctx context.Context, h backend.OverrideStore) error {
			return p.poolsUnset(ctx, h, args[0], args[1:])
		})
	})
}

func (p *program) poolsOverridesCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "overrides",
		Short: "List the knobs that were set with pools set",
		Long: `List the knobs that were set with snakepit pools set, and whether each value is in effect on the
host that you talk to.

  OWN     the value in this host's own configuration
  FROM    where that value comes from
  NOTE    why the value from pools set isn't in effect on this host, or only in part`,
		Example: `  snakepit pools overrides
  snakepit pools overrides -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.readRegistry(ctx, hostAs(noOverrides, p.poolsOverrides))
	})
}

const noOverrides = "this host has no registry in which knobs could be set"

// withOverrides runs f on the running host.
func (p *program) withOverrides(ctx context.Context, f func(ctx context.Context, h backend.OverrideStore) error) error {
	return withHostAs(ctx, p, noOverrides, f)
}

// parseKnobs reads KNOB=VALUE words; the host knows what they may be.
func parseKnobs(words []string) (map[string]string, error) {
	knobs := map[string]string{}
	for _, word := range words {
		knob, value, found := strings.Cut(word, "=")
		if !found || knob == "" {
			return nil, output.Usagef("%q isn't KNOB=VALUE", output.Clip(word))
		}
		if _, twice := knobs[knob]; twice {
			return nil, output.Usagef("%s is set twice", output.Clip(knob))
		}
		knobs[knob] = value
	}
	return knobs, nil
}

func (p *program) poolsSet(ctx context.Context, h backend.OverrideStore, pool string, knobs map[string]string) error {
	set, warnings, err := h.Override(ctx, pool, knobs)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, poolKnobs{set, pool, output.Filled(warnings)})
	}
	for _, text := range warnings {
		if _, err := fmt.Fprintf(p.stderr, "warning: %s\n", output.Clean(text)); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintf(p.stdout, "set pool=%s %s\n", output.Cell(pool), pairsText(set))
	return err
}

// pairsText returns a text like "max_size=6 pool_size=2".
func pairsText(knobs map[string]string) string {
	var pairs []string
	for _, knob := range slices.Sorted(maps.Keys(knobs)) {
		pairs = append(pairs, output.Cell(knob)+"="+output.Cell(knobs[knob]))
	}
	return strings.Join(pairs, " ")
}

func (p *program) poolsUnset(ctx context.Context, h backend.OverrideStore, pool string, knobs []string) error {
	removed, err := h.Restore(ctx, pool, knobs)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, removedKnobs{output.Filled(removed), pool})
	}
	if len(removed) == 0 {
		_, err = fmt.Fprintf(p.stdout, "nothing was set pool=%s\n", output.Cell(pool))
		return err
	}
	_, err = fmt.Fprintf(p.stdout, "unset pool=%s knobs=%s\n", output.Cell(pool), output.Cell(strings.Join(removed, ",")))
	return err
}

func (p *program) poolsOverrides(ctx context.Context, h backend.OverrideStore) error {
	list, err := h.Overrides(ctx)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, output.Filled(list))
	}
	return printOverrides(p.stdout, list)
}

func printOverrides(w io.Writer, list []backend.PoolOverride) error {
	rows := [][]string{{"POOL", "KNOB", "VALUE", "OWN", "FROM", "HOLDS", "NOTE"}}
	for _, o := range list {
		holds := "yes"
		if !o.Holds {
			holds = "no"
		}
		rows = append(rows, []string{o.Pool, o.Knob, o.Value, o.Own, o.From, holds, o.Note})
	}
	return output.Table(w, rows)
}

// printOverridden says of each pool which of its knobs are set by `pools set`.
func printOverridden(w io.Writer, pools []backend.PoolStatus) error {
	for _, pool := range pools {
		if len(pool.Overrides) == 0 {
			continue
		}
		if _, err := fmt.Fprintf(w, "\npool %s: set for all hosts (override): %s\n", output.Cell(pool.Name), pairsText(pool.Overrides)); err != nil {
			return err
		}
	}
	return nil
}

// completeOverride completes a pool, then knobs that can be set for all hosts.
func (p *program) completeOverride(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) == 0 {
		return p.completePool(cmd, args, word)
	}
	found, directive := completeKnob(cmd, args, word)
	can := config.Overridable()
	return slices.DeleteFunc(found, func(c cobra.Completion) bool {
		knob, _, _ := strings.Cut(c, "=")
		return !slices.Contains(can, knob)
	}), directive
}

// completeOverridden completes a pool that has overrides, and then that pool's overridden knobs.
func (p *program) completeOverridden(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	var found []cobra.Completion
	p.onLive(cmd, func(ctx context.Context, e backend.Host) error {
		h, ok := e.(backend.OverrideStore)
		if !ok {
			return nil
		}
		list, err := h.Overrides(ctx)
		for _, o := range list {
			name := o.Pool
			fits := true
			if len(args) > 0 {
				name = o.Knob
				fits = o.Pool == args[0] && !slices.Contains(args[1:], name)
			}
			if fits && strings.HasPrefix(name, word) {
				found = append(found, name)
			}
		}
		return err
	})
	return slices.Compact(found), cobra.ShellCompDirectiveNoFileComp
}
