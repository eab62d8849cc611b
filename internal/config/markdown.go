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
	b.WriteString("\n## Knobs\n\nThe column *of* says whether a knob belongs to a pool or to the whole host. Knobs of the host can stand only at the top of a file, not under `pools`.\n")
	layer := ""
	for _, k := range Knobs() {
		if k.Layer != layer {
			layer = k.Layer
			b.WriteString("\n### " + strings.ToUpper(layer[:1]) + layer[1:] + "\n\n| knob | of | type | default | range | change | what it does |\n|---|---|---|---|---|---|---|\n")
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s | %s | %s |\n", k.Name, k.Scope, k.Kind, k.defaultCell(), k.Range(), k.Effect, k.Text)
	}
	b.WriteString(profileTable())
	b.WriteString(modelTable())
	b.WriteString("\n## Examples\n")
	for _, e := range examples {
		title, text, _ := strings.Cut(e.Text, "\n")
		fmt.Fprintf(&b, "\n%s ([%s](../examples/config/%s)):\n\n```yaml\n%s```\n", strings.TrimPrefix(title, "# "), e.Name, e.Name, text)
	}
	b.WriteString(aliasTable())
	b.WriteString("\nThis page is generated from the table in `internal/config`, by `go test ./internal/config -update`.\n")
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
		"A *knob* is one named value of the configuration, of the host or of a pool. This page says how to set knobs, and [lists all of them](#knobs). It's for\n" +
		"anyone who wants to change a default.\n" +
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
		"`snakepit config defaults` prints a file to start from. `snakepit config schema` prints a JSON Schema, with which an editor can check your file.\n" +
		"\n" +
		"## Sources\n" +
		"\n" +
		"A knob can get its value from five sources. Each source in this table overrides those above it:\n" +
		"\n" +
		"| source | example |\n" +
		"|---|---|\n" +
		"| defaults | |\n" +
		"| a YAML file | `snakepit serve -c FILE`, or the variable `SNAKEPIT_CONFIG` |\n" +
		"| environment variables | `SNAKEPIT_QUEUE_SIZE=50` |\n" +
		"| flags | `--set queue_size=50`, or `--set pools.ml.queue_size=50` for one pool |\n" +
		"| the cluster | `snakepit pools set default queue_size=50`, which holds for all hosts until you run `snakepit pools unset` |\n" +
		"\n" +
		"An embedded host takes its file, variables and flags from Go: `embed.Config{File: …, Environ: os.Environ(), Set: []string{\"queue_size=50\"}}`.\n" +
		"\n" +
		"A stronger source wins even over a value for a single pool. For example, `--set queue_size=50` applies to the pool `ml` although the file gives that pool a\n" +
		"`queue_size` of its own.\n" +
		"\n" +
		"`snakepit pools set` takes only knobs whose [change](#changes) is *at once*. It also works on a host that isn't in a cluster.\n" +
		"\n" +
		"Before anything starts, the host reports all errors together: unknown names, values out of range, and values that contradict each other.\n" +
		"\n" +
		"Some variables begin with `SNAKEPIT_` but aren't knobs, and the configuration ignores them. A host sets `SNAKEPIT_WORKER_…`, `SNAKEPIT_PLUGIN…` and\n" +
		"`SNAKEPIT_PYTHON_RUNTIME_…` for its workers. For a Service such as snakepit-api, Kubernetes sets `SNAKEPIT_API_SERVICE_HOST`, and beside it `SNAKEPIT_API_SERVICE_PORT…` and `SNAKEPIT_API_PORT…`. The variables of\n" +
		"[snakepit_bridge](migrating.md#results) are passed on to the workers.\n" +
		"\n" +
		"## Values\n" +
		"\n" +
		"| kind | examples |\n" +
		"|---|---|\n" +
		"| number | `1000`, `1_000`, `1,000`. A share can be written as `25%` |\n" +
		"| time | `500ms`, `2s`, `1h30m`, `7d`, `2w`, `30 minutes`. A number without a unit is in seconds |\n" +
		"| size | `1048576`, `64K`, `512M`, `1.5 GiB`. All units count in steps of 1024, even `MB`, as in the limits of systemd and docker |\n" +
		"| boolean | `true`, `yes`, `on`, `1`; `false`, `no`, `off`, `0` |\n" +
		"| list | `[a, b]`, or as text `a, b` |\n" +
		"| map | `{A: 1, B: 2}`, or as text `A=1,B=2`, or as a JSON object, `{\"A\": \"x,y\"}`. The text form of `weights` is `a:1,b:2` |\n" +
		"| one entry of a map, as a flag | `--set env.A=x,y`, or `--set pools.ml.env.A=x,y` for one pool |\n" +
		"| no limit | `infinity`, `unlimited` |\n" +
		"| an environment variable, in a file | `${NAME}`, `${NAME:-default}`. Write `$$` for a dollar sign |\n" +
		"| several knobs whose names begin alike | `retry: {max_attempts: 5}` means `retry_max_attempts: 5` |\n" +
		"\n" +
		"Names, units and words can be in upper case, and can have dashes in place of underscores, as in `Log-Level: INFO`.\n" +
		"\n" +
		"A relative path in a file starts at that file's folder. In `adapter`, `python`, `data_dir` and `tls_dir`, a leading `~/` means your home folder.\n" +
		"\n" +
		"`snakepit config show` hides secrets behind `********`. It does so for `join_token` and `job_database`, for the credentials in the URLs of any knob, and for entries of `env` and\n" +
		"`adapter_args` whose names look like secrets. Credentials are a password, a query parameter with a name such as `token` or `signature`, and the user name of an\n" +
		"HTTP URL if no password follows it or it has 16 characters or more. Errors and the changes that a reload lists hide them too.\n" +
		"\n" +
		"A host refuses a configuration that has this mask. So if you reuse that output, write the secret itself, or `${NAME}` to take it\n" +
		"from a variable.\n" +
		"\n" +
		"A file must be in UTF-8, or in UTF-16 with a byte-order mark, as Windows writes it. A line ends with LF, CR LF or CR.\n" +
		"\n" +
		"## Pools\n" +
		"\n" +
		"For a single pool, set `adapter` at the top of the file. For several pools, use the key `pools`. It holds either a list of pools, each with a `name`, or a\n" +
		"map from names to pools. Knobs at the top of the file apply to all pools, and a pool's own knobs override them. The [examples](#examples) show such files.\n" +
		"\n" +
		"## Changes\n" +
		"\n" +
		"`snakepit reload --config`, or SIGHUP, makes a running host read its file again. If the file has an error, nothing changes. Otherwise the column *change*\n" +
		"in the tables below says when a knob's new value applies:\n" +
		"\n" +
		"| change | when the new value applies |\n" +
		"|---|---|\n" +
		"| at once | Immediately. |\n" +
		"| new workers | When the host has replaced the pool's workers. It replaces them one after the other, and no call fails. |\n" +
		"| restart | After a restart or `snakepit upgrade`. Until then the old value stays, and `reload` tells you so. |\n"
}

func modelTable() string {
	var b strings.Builder
	b.WriteString("\n## The profile for models\n\n`pool_profile: model` gives these knobs of a pool their values, unless you set them yourself, for that pool or for all pools.\n" +
		"`snakepit config show` marks them with `from pool_profile`.\n\n| knob | standard | model | why |\n|---|---|---|---|\n")
	for _, k := range Knobs() {
		for _, p := range modelPresets() {
			if p.knob == k.Name {
				fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", k.Name, k.Default, k.format(p.value), p.why)
			}
		}
	}
	b.WriteString("\nThe profile suits one worker for each CPU. With fewer workers, set `blas_threads` to each worker's share of the CPUs.\n" +
		"It changes neither `start` nor the deadlines of calls. For calls that run or wait long, add `timeout_profile: ml_inference`.\n")
	return b.String()
}

func profileTable() string {
	var b strings.Builder
	b.WriteString("\n## Timeout profiles\n\n`timeout_profile` gives these three knobs their values, unless you set them yourself.\n\n| profile | call_timeout | stream_timeout | queue_timeout |\n|---|---|---|---|\n")
	for _, p := range profiles() {
		stream := formatDuration(p.stream)
		if p.stream == Forever {
			stream = forever()[0].Text
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", p.name, formatDuration(p.call), stream, formatDuration(p.queue))
	}
	b.WriteString("\nA call's time in the queue counts towards its deadline, so `queue_timeout` has to be shorter than `call_timeout`. If you set only one of the two, the host\n" +
		"adjusts the other where that is needed. For example, `call_timeout: 2s` alone makes `queue_timeout` 1s. If you set both and they contradict each other,\n" +
		"`snakepit config check` and the host's log warn you.\n")
	return b.String()
}

func aliasTable() string {
	var b strings.Builder
	b.WriteString("\n## Other names\n\nThe names in this table work too. `workers` is named after the flag, and most others come from [the Elixir project](migrating.md#configuration). Under such a name, a number\n" +
		"without a unit has the unit that the Elixir project uses. If you use a name of that project that isn't listed, the error says what to use instead.\n" +
		"`snakepit config migrate FILE.exs` translates that project's configuration files.\n\n" +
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
