package arch_test

import (
	"path"
	"slices"
)

// layer is a set of packages that may import each other, and those of the layers in uses.
type layer struct {
	name    string
	uses    []string
	folders []string // each with all that is below it; "" is the root package alone
}

// layers is the architecture. A package is in the layer that names the nearest folder around it.
func layers() []layer {
	return []layer{
		{name: "wire", folders: []string{"proto"}},
		{
			// The interfaces between the layers above, and the libraries that several top-level folders share.
			name: "contracts", uses: []string{"wire"}, folders: []string{"", "internal", "docs", "python"},
		},
		{
			// Processes, Raft and databases. The backends and the engine don't import each other.
			name: "backends", uses: []string{"wire", "contracts"},
			folders: []string{"adapters", "cluster", "plugin", "host/postgres", "host/s3", "host/sqlite"},
		},
		{name: "engine", uses: []string{"wire", "contracts"}, folders: []string{"host"}},
		{
			// The ways into a host, and its client.
			name: "doors", uses: []string{"wire", "contracts", "engine", "backends"}, folders: []string{"host/internal/doors", "host/client"},
		},
		{
			// What makes a running host of the parts.
			name: "assembly", uses: []string{"wire", "contracts", "engine", "backends", "doors"},
			folders: []string{"host/assembly", "host/embed", "host/snakepittest"},
		},
		{
			name: "programs", uses: []string{"wire", "contracts", "engine", "backends", "doors", "assembly"},
			folders: []string{"cmd", "examples", "integration"},
		},
	}
}

// layerOf finds the layer of a package by its path inside the module.
func layerOf(name string, all []layer) (layer, bool) {
	for _, l := range all {
		if slices.Contains(l.folders, name) {
			return l, true
		}
	}
	if parent := path.Dir(name); parent != "." {
		return layerOf(parent, all)
	}
	return layer{}, false
}
