package config

import (
	"fmt"
	"strings"
)

// Example is a configuration file that the reference shows.
type Example struct {
	Name string // of the file
	Text string // its first line is a comment that says what it's for
}

// Markdown is docs/configuration.md.
func Markdown(examples []Example) string {
	var b strings.Builder
	b.WriteString(intro())
	b.WriteString("\n## Knobs\n\nThe column *of* says whether a knob is a pool's or the host's. The host's stand at the top of a file only.\n")
	layer := ""
	for _, k := range Knobs() {
		if k.Layer != layer {
			layer = k.Layer
			b.WriteString("\n### " + strings.ToUpper(layer[:1]) + layer[1:] + "\n\n| knob | of | type | default | range | change | what it does |\n|---|---|---|---|---|---|---|\n")
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s | %s | %s |\n", k.Name, k.Scope, k.Kind, k.defaultCell(), k.Range(), k.Effect, k.Text)
	}
	b.WriteString(profileTable())
	b.WriteString("\n## Examples\n")
	for _, e := range examples {
		title, text, _ := strings.Cut(e.Text, "\n")
		fmt.Fprintf(&b, "\n%s ([%s](../examples/config/%s)):\n\n```yaml\n%s```\n", strings.TrimPrefix(title, "# "), e.Name, e.Name, text)
	}
	b.WriteString(aliasTable())
	b.WriteString("\nThis page is generated from the table in `host/config`, by `go test ./host/config -update`.\n")
	return b.String()
}

func (k Knob) defaultCell() string {
	if k.Default == "" {
		return "empty"
	}
	return "`" + k.Default + "`"
}

func intro() string {
	return "# Configuration\n" +
		"\n" +
		"A *knob* is a setting of the host or of a pool. This page lists all of them.\n" +
		"\n" +
		"```yaml\n" +
		"# snakepit.yaml\n" +
		"adapter: tools.py\n" +
		"pool_size: 4\n" +
		"queue_timeout: 10s\n" +
		"```\n" +
		"\n" +
		"```\n" +
		"snakepit config check snakepit.yaml     # find errors, each with its line\n" +
		"snakepit serve -c snakepit.yaml\n" +
		"snakepit config show -c snakepit.yaml   # every value, and where it comes from\n" +
		"```\n" +
		"\n" +
		"`snakepit config defaults` prints a file to start from, `config schema` a JSON Schema for editors.\n" +
		"\n" +
		"## Sources\n" +
		"\n" +
		"Later sources override earlier ones:\n" +
		"\n" +
		"| source | example |\n" +
		"|---|---|\n" +
		"| defaults | |\n" +
		"| a YAML file | `snakepit serve -c FILE`, or the variable `SNAKEPIT_CONFIG` |\n" +
		"| environment variables | `SNAKEPIT_QUEUE_SIZE=50` |\n" +
		"| flags | `--set queue_size=50`; `--set pools.ml.queue_size=50` for one pool |\n" +
		"| the cluster | `snakepit pools set default queue_size=50`, for all hosts, until `snakepit pools unset` |\n" +
		"\n" +
		"In Go: `embed.Config{File: …, Environ: os.Environ(), Set: []string{\"queue_size=50\"}}`.\n" +
		"\n" +
		"A value from a stronger source wins even if a weaker source sets it for a single pool. `snakepit pools set` takes knobs whose change is *at once*. A\n" +
		"host that isn't in a cluster sets them for itself.\n" +
		"\n" +
		"Errors are reported together before anything starts: unknown names, values out of range, and values that contradict each other. These variables are\n" +
		"ignored: `SNAKEPIT_WORKER_…`, `SNAKEPIT_PLUGIN…` and `SNAKEPIT_PYTHON_RUNTIME_…`, which hosts set for workers, and `SNAKEPIT_SERVICE_…` and\n" +
		"`SNAKEPIT_PORT…`, which Kubernetes sets for a service called snakepit. Those of [snakepit_bridge](migrating.md#results) go to the workers.\n" +
		"\n" +
		"## Values\n" +
		"\n" +
		"| kind | examples |\n" +
		"|---|---|\n" +
		"| number | `1000`, `1_000`, `1,000`; `25%` for a part |\n" +
		"| time | `500ms`, `2s`, `1h30m`, `7d`, `30 minutes`; a bare number is in seconds |\n" +
		"| size | `1048576`, `64K`, `512M`, `1.5 GiB`. Units count in steps of 1024, also `MB`, as for the limits of systemd and docker |\n" +
		"| boolean | `true`, `yes`, `on`, `1`; `false`, `no`, `off`, `0` |\n" +
		"| list | `[a, b]`, or as text `a, b` |\n" +
		"| map | `{A: 1, B: 2}`, or as text `A=1,B=2` (`weights`: `a:1,b:2`) or a JSON object: `{\"A\": \"x,y\"}` |\n" +
		"| one entry of a map, as a flag | `--set env.A=x,y`; `--set pools.ml.env.A=x,y` for one pool |\n" +
		"| no limit | `infinity`, `unlimited` |\n" +
		"| variable, in a file | `${NAME}`, `${NAME:-default}`; `$$` is a dollar |\n" +
		"| several knobs with the same beginning | `retry: {max_attempts: 5}` is `retry_max_attempts: 5` |\n" +
		"\n" +
		"Names, units and words can be in upper case, and have dashes in place of underscores: `Log-Level: INFO`.\n" +
		"\n" +
		"Relative paths in a file start at its folder. In `adapter`, `python`, `data_dir` and `tls_dir`, a leading `~/` is your home folder.\n" +
		"\n" +
		"`config show` prints `********` in place of `join_token`, of passwords in URLs, and of variables in `env` and entries of `adapter_args` that are called\n" +
		"like secrets. A host refuses a configuration with such a mask: write the secret itself, or `${NAME}` to take it from a variable.\n" +
		"\n" +
		"A file is UTF-8, or UTF-16 as Windows writes it.\n" +
		"\n" +
		"## Pools\n" +
		"\n" +
		"For a single pool, set `adapter` at the top of the file. For several, list them under `pools`, each with a `name`, or as a map by name. Knobs at the\n" +
		"top apply to all pools; a pool's own knobs override them.\n" +
		"\n" +
		"## Changes\n" +
		"\n" +
		"The column *change* says what a running host needs for a new value. `snakepit reload --config`, or SIGHUP, reads the file again:\n" +
		"\n" +
		"| change | the new value applies |\n" +
		"|---|---|\n" +
		"| at once | at once |\n" +
		"| new workers | when the workers have been replaced, one after the other, without a failed call |\n" +
		"| restart | after a restart or `snakepit upgrade`; until then the old value stays, and the command says so |\n" +
		"\n" +
		"A file with errors changes nothing.\n"
}

func profileTable() string {
	var b strings.Builder
	b.WriteString("\n## Timeout profiles\n\n`timeout_profile` sets these three knobs, unless they are set.\n\n| profile | call_timeout | stream_timeout | queue_timeout |\n|---|---|---|---|\n")
	for _, p := range profiles() {
		stream := formatDuration(p.stream)
		if p.stream == Forever {
			stream = forever()[0].Text
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", p.name, formatDuration(p.call), stream, formatDuration(p.queue))
	}
	b.WriteString("\nThe time in the queue is part of a call's time. If only one of two such knobs is set, the other follows: `call_timeout: 2s` alone makes `queue_timeout` 1s. If both are set and\n" +
		"contradict each other, `snakepit config check` and the host's log say so.\n")
	return b.String()
}

func aliasTable() string {
	var b strings.Builder
	b.WriteString("\n## Other names\n\nThe names of the Elixir project work too, with its units for bare numbers, and `workers` like the flag. Any other of its names is an error that says what to use instead. `snakepit config migrate FILE.exs` translates its files.\n\n" +
		"| name | knob | unit of a bare number |\n|---|---|---|\n")
	for _, k := range Knobs() {
		for _, a := range k.Aliases {
			unit := a.Unit.word(k.Kind)
			if unit == "ones" {
				unit = ""
			}
			fmt.Fprintf(&b, "| `%s` | `%s` | %s |\n", a.Name, k.Name, unit)
		}
	}
	return b.String()
}
