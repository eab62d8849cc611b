package config

import (
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/names"
)

// Sources are where a configuration comes from. A later field overrides an earlier
// one, even if the earlier one sets the value for a single pool.
type Sources struct {
	File    string   // the name of the file, for messages; relative paths in it are relative to its folder
	YAML    []byte   // its content; nil: there's no file
	Environ []string // KEY=value; what begins with SNAKEPIT_ is a knob, and ${KEY} in the file stands for its value
	Home    string   // what ~ stands for where Environ has no HOME; empty: a path with ~ is an error then
	Flags   []Flag   // of the command line, or of a Go program
	Pools   []Named  // the multi-pool form of a Go program
	// Overrides are the values that are set for all hosts of a cluster. They win over all other sources. An
	// override that this host can't take causes a warning.
	Overrides Overrides
	// Deployed has the pools that `snakepit deploy` has brought; the zero value: none.
	Deployed Deployed
}

// Flag sets a knob.
type Flag struct {
	Name string // the flag's or option's own name, for messages: "--set", "--workers", "Workers"
	Pair string // knob=value, or pools.NAME.knob=value
	One  bool   // the flag is allowed only in the single-pool form
}

// Named is a pool that a Go program names.
type Named struct {
	Name  string
	Flags []Flag
}

// Config is a checked configuration.
type Config struct {
	Settings           // the host's knobs, and the values that all pools share
	File     string    // the configuration's file; empty if there is none
	Pools    []Pool    // empty if no source names an adapter
	Warnings []Warning // what is odd but not wrong
	Multi    bool      // the pools were named, each with knobs of its own

	origins map[string]Origin
}

// Pool is one pool.
type Pool struct {
	Name     string
	Settings Settings

	origins   map[string]Origin
	overrides []Override
}

// Warning is something that's odd but not wrong.
type Warning Fault

// String is the warning with where it stands.
func (w Warning) String() string { return Fault(w).String() }

// knob returns the name of the knob that the warning is about.
func (w Warning) knob() string { return w.Key[strings.LastIndexByte(w.Key, '.')+1:] }

// Origin says where the value of a host's or shared knob comes from.
func (c *Config) Origin(knob string) Origin { return c.origins[knob] }

// Origin says where the value of a pool's knob comes from.
func (p Pool) Origin(knob string) Origin { return p.origins[knob] }

// Overrides are the knobs of the pool that are set for all hosts, sorted by name.
func (p Pool) Overrides() []Override { return slices.Clone(p.overrides) }

// Load makes one configuration of its sources. On error nothing is returned, and
// the error, invalid_config, names everything that's wrong with where it stands.
func Load(src Sources) (*Config, error) {
	r := newReader(src)
	r.readFile()
	r.readEnviron()
	r.readFlags()
	c := r.assemble()
	if err := asError(r.faults); err != nil {
		return nil, err
	}
	r.override(c)
	if err := r.addDeployed(c); err != nil {
		return nil, err
	}
	return c, nil
}

// reader gathers what the sources set.
type reader struct {
	table  *table
	src    Sources
	env    func(string) (string, bool)
	faults Faults
	odd    []Warning

	entries []entry       // from the weakest to the strongest
	flagged map[place]any // the maps in entries that flags have set; later flags add to these maps
	over    []entry       // overrides of the pool, which are stronger than all entries
	pools   []declared

	isDeployed bool     // the file is that of a deployed folder
	inherited  []entry  // what the host's own sources set; they are weaker than all entries
	skipped    []string // the host's knobs in the file, which a deploy doesn't change
}

func newReader(src Sources) *reader {
	return &reader{table: newTable(), src: src, env: Lookup(src.Environ), flagged: map[place]any{}}
}

// entry is one knob that is set.
type entry struct {
	knob   *Knob
	value  any
	pool   string // empty: shared
	origin Origin
}

// declared is a pool that has been named.
type declared struct {
	name   string
	origin Origin
}

// key is what a knob of the pool is called in a message.
func (p declared) key(knob string, multi bool) string {
	if !multi {
		return knob
	}
	return keyOf(p.name, knob)
}

// maxPools bounds what one file may ask for.
const maxPools = 1000

// declare notes a pool's name. It notes a fault instead, and returns false, if the name is invalid or taken,
// or if there are too many pools.
func (r *reader) declare(name string, at Origin) bool {
	twice := slices.IndexFunc(r.pools, func(d declared) bool { return d.name == name })
	switch {
	case !names.Valid(name):
		r.fault(at, "pools", "a pool can't be called %q: want 1 to 64 letters, digits, '_', '.' and '-', a letter or digit first", clip(name))
	case twice >= 0:
		r.fault(at, "pools", "two pools are called %s; the other one is at %s", name, r.pools[twice].origin)
	case len(r.pools) == maxPools:
		r.fault(at, "pools", "more than %d pools", maxPools)
	default:
		r.pools = append(r.pools, declared{name, at})
		return true
	}
	return false
}

// put notes a knob's value. It refuses a knob of the host that stands with a pool.
func (r *reader) put(k *Knob, pool string, value any, at Origin) {
	if pool != "" && k.Scope == OfHost {
		r.fault(at, k.Name, "it's the host's: set it at the top, not with a pool, since it applies to the whole host")
		return
	}
	value, err := r.homePath(k, value, at)
	if err != nil {
		r.fault(at, keyOf(pool, k.Name), "%v", err)
		return
	}
	if k.isMap() && at.Kind == FromFlag {
		where := place{k, pool, at}
		if before, ok := r.flagged[where]; ok {
			k.add(before, value)
			return
		}
		r.flagged[where] = value
	}
	r.entries = append(r.entries, entry{k, value, pool, at})
}

// place is where flags have set a map.
type place struct {
	knob   *Knob
	pool   string
	origin Origin
}

// readText reads a value that stands as text under any of its knob's names.
func (r *reader) readText(name, text, pool string, at Origin, others ...string) {
	f, ok := r.table.find(name)
	if !ok {
		r.fault(at, keyOf(pool, name), "%s", r.table.unknown(name, others...))
		return
	}
	v, err := f.knob.readIn(text, f.unit)
	if err != nil {
		r.fault(at, keyOf(pool, name), "%v", err)
		return
	}
	r.put(f.knob, pool, v, at)
}

func keyOf(pool, name string) string {
	if pool == "" {
		return name
	}
	return "pools." + pool + "." + name
}

// readFlags reads the knob=value pairs of the command line or of a Go program. It reads Sources.Flags first,
// and then the flags of Sources.Pools.
func (r *reader) readFlags() {
	for _, f := range r.src.Flags {
		r.readPair(f, "")
	}
	for _, p := range r.src.Pools {
		if len(r.src.YAML) > 0 && slices.ContainsFunc(r.pools, func(d declared) bool { return d.origin.Kind == FromFile }) {
			r.fault(Origin{Kind: FromFlag, Name: "Pools"}, "pools", "%s has pools already; name them in one place", r.src.File)
			return
		}
		if r.declare(p.Name, Origin{Kind: FromFlag, Name: "Pools"}) {
			for _, f := range p.Flags {
				r.readPair(f, p.Name)
			}
		}
	}
}

func (r *reader) readPair(f Flag, pool string) {
	at := Origin{Kind: FromFlag, Name: f.Name}
	if several := len(r.pools) + len(r.src.Pools); f.One && pool == "" && several > 0 {
		r.fault(at, "", "this applies to a single pool, and there are several: set it in each pool")
		return
	}
	name, value, ok := strings.Cut(f.Pair, "=")
	if !ok {
		r.fault(at, "", "%q isn't knob=value", clip(f.Pair))
		return
	}
	name = strings.TrimSpace(name)
	if rest, ok := strings.CutPrefix(name, "pools."); ok && pool == "" {
		if pool, name, ok = r.poolOfFlag(rest, at); !ok {
			r.fault(at, "", "%q names no pool of this configuration: want pools.NAME.knob=value", clip("pools."+rest))
			return
		}
	}
	k, key, ok := r.table.element(name)
	if !ok {
		r.readText(name, value, pool, at)
		return
	}
	v, err := k.readElement(key, value)
	if err != nil {
		r.fault(at, keyOf(pool, clip(name)), "%v", err)
		return
	}
	r.put(k, pool, v, at)
}

// poolOfFlag splits what follows "pools." in a flag. The one pool of the single-pool form is called default.
// NAME.adapter adds a pool that no source has named.
func (r *reader) poolOfFlag(text string, at Origin) (pool, knob string, ok bool) {
	if pool, knob, ok = r.splitPool(text); ok {
		return pool, knob, true
	}
	if knob, ok = strings.CutPrefix(text, defaultPool+"."); ok && r.hasSharedAdapter() {
		return defaultPool, knob, true
	}
	pool, ok = strings.CutSuffix(text, ".adapter")
	return pool, "adapter", ok && r.declare(pool, at)
}

// hasSharedAdapter reports whether a source has the single-pool form. That may be a flag which is yet to be read.
func (r *reader) hasSharedAdapter() bool {
	return slices.ContainsFunc(r.entries, func(e entry) bool { return e.pool == "" && e.knob.Name == "adapter" }) ||
		slices.ContainsFunc(r.src.Flags, func(f Flag) bool { return strings.HasPrefix(f.Pair, "adapter=") })
}

// splitPool splits NAME.knob and NAME.knob.key. A pool's name may have dots too. If several names fit, the
// longest name that is followed by a knob counts.
func (r *reader) splitPool(text string) (pool, knob string, ok bool) {
	for _, d := range r.pools {
		rest, is := strings.CutPrefix(text, d.name+".")
		if !is {
			continue
		}
		_, known := r.table.find(rest)
		_, _, inMap := r.table.element(rest)
		leavesKnob := known || inMap
		fitsBetter := leavesKnob && len(d.name) > len(pool)
		if !ok || fitsBetter {
			pool, knob, ok = d.name, rest, true
		}
	}
	return pool, knob, ok
}
