package config

import (
	"maps"
	"slices"
	"strings"
)

// Deployed is the configuration file of a deployed folder. Its pools replace the host's own pools of the
// same names. The knobs that the host sets for all pools are their defaults.
type Deployed struct {
	File  string
	YAML  []byte   // nil: the host lacks the folder, and has no pools of these names
	Pools []string // nil: all pools of the file
}

func deployKnobs() []Knob {
	return []Knob{{
		Name: "await_deploy", Kind: Bool, Scope: OfHost, Layer: "host", Effect: ByRestart, Default: "false",
		Text: "Whether a host by itself may start without any pool, and wait for `snakepit deploy`. A node of a cluster always may.",
		slot: in(func(s *Settings) *bool { return &s.AwaitDeploy }),
	}, {
		Name: "reload_pools", Kind: Bool, Scope: OfHost, Layer: "host", Effect: Live, Default: "false",
		Text: "Whether `reload --config` and SIGHUP start the pools that are new in the file, and remove those that it lacks. Otherwise they only list them. A removed pool's calls get `shutdown_timeout` to finish, and its sessions move to nodes that still have the pool.",
		slot: in(func(s *Settings) *bool { return &s.ReloadPools }),
	}}
}

// describesCode reports whether a knob says which code a pool runs. A deployed pool doesn't inherit it.
func describesCode(knob string) bool {
	return slices.Contains([]string{"adapter", "adapter_args", "requirements", "packages", "project", "directory"}, knob)
}

// addDeployed puts the pools of Sources.Deployed into the host's configuration c.
func (r *reader) addDeployed(c *Config) error {
	d := r.src.Deployed
	for _, p := range r.pools {
		if slices.Contains(d.Pools, p.name) {
			c.Warnings = append(c.Warnings, Warning{p.origin, poolsKey + "." + p.name, "a deployed pool has taken its place, until `snakepit deploy --remove`"})
		}
	}
	c.Pools = slices.DeleteFunc(c.Pools, func(p Pool) bool { return slices.Contains(d.Pools, p.Name) })
	if d.YAML == nil {
		return nil
	}
	folder, err := r.loadDeployed(d)
	if err != nil {
		return err
	}
	for _, p := range folder.Pools {
		if d.Pools == nil || slices.Contains(d.Pools, p.Name) {
			c.Pools = slices.DeleteFunc(c.Pools, func(own Pool) bool { return own.Name == p.Name })
			c.Pools = append(c.Pools, p)
		}
	}
	for _, w := range folder.Warnings {
		if !slices.Contains(c.Warnings, w) {
			c.Warnings = append(c.Warnings, w)
		}
	}
	c.Multi = c.Multi || folder.Multi
	return nil
}

func (r *reader) loadDeployed(d Deployed) (*Config, error) {
	folder := newReader(Sources{File: d.File, YAML: d.YAML, Environ: r.src.Environ, Home: r.src.Home, Overrides: r.src.Overrides})
	folder.isDeployed = true
	folder.inherited = slices.DeleteFunc(slices.Clone(r.entries), func(e entry) bool { return describesCode(e.knob.Name) })
	folder.readFile()
	whole := Origin{Kind: FromFile, Name: d.File}
	if len(folder.skipped) > 0 {
		folder.warn(whole, strings.Join(folder.skipped, ", "), "a deploy doesn't change the host's own knobs: set them in each node's configuration")
	}
	if kept := r.knobsThatOutlast(folder); len(kept) > 0 {
		folder.warn(whole, strings.Join(kept, ", "), "the deployed pools keep the values of the node's own file; to change one, set it in the deployed folder")
	}
	c := folder.assemble()
	if len(c.Pools) == 0 && len(folder.faults) == 0 {
		folder.fault(whole, "adapter", "the file names no code to run: write a line like `adapter: tools.py`")
	}
	for _, name := range d.Pools {
		if c.index(name) < 0 && len(folder.faults) == 0 {
			folder.fault(whole, poolsKey, "once this node's environment variables are filled in, the file has no pool %s", name)
		}
	}
	if err := asError(folder.faults); err != nil {
		return nil, err
	}
	folder.override(c)
	return c, nil
}

// knobsThatOutlast lists what a deployed folder inherits from a file that has code of its own. That file is
// often an earlier version of the folder's, whose author takes a deleted line for gone.
func (r *reader) knobsThatOutlast(folder *reader) []string {
	if !slices.ContainsFunc(r.entries, func(e entry) bool { return e.origin.Kind == FromFile && e.knob.Name == "adapter" }) {
		return nil
	}
	own := sharedKeys(folder.entries)
	return slices.DeleteFunc(sharedKeys(folder.inherited), func(key string) bool { return key == "python" || slices.Contains(own, key) })
}

// sharedKeys lists the knobs that a file sets for all its pools, and of a map of texts each key.
func sharedKeys(entries []entry) (keys []string) {
	for _, e := range entries {
		if e.origin.Kind != FromFile || e.pool != "" || e.knob.Scope != OfPool {
			continue
		}
		texts, isMap := e.value.(map[string]string)
		if !isMap {
			keys = append(keys, e.knob.Name)
		}
		for _, key := range slices.Sorted(maps.Keys(texts)) {
			keys = append(keys, e.knob.Name+"."+key)
		}
	}
	return keys
}
