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

// layers is the architecture. A package is in the layer that names the nearest folder around it. So a new
// package under internal is a contract, and one under host is a part of the engine, unless it's listed.
func layers() []layer {
	return []layer{
		{name: "wire", folders: []string{"proto"}},
		{
			// The interfaces between the layers above, and the libraries that those share.
			name: "contracts", uses: []string{"wire"},
			folders: []string{"", "internal", "docs", "python", "host/driver", "host/stacks", "host/userfile"},
		},
		{name: "engine", uses: []string{"wire", "contracts"}, folders: []string{"host"}},
		{
			// Processes, Raft and disks. The backends and the engine don't import each other.
			name: "backends", uses: []string{"wire", "contracts"},
			folders: []string{
				"adapters", "cluster", "plugin", "host/backups", "host/boltfile", "host/crashes", "host/s3", "internal/bucket", "internal/memorystore",
				"host/postgres", "host/sqlite", "internal/jobstore/sqlstore",
			},
		},
		{
			// The ways into a host, with their clients and their configuration.
			name: "doors", uses: []string{"wire", "contracts", "engine", "backends"},
			folders: []string{
				"host/access", "host/client", "host/config", "host/discover", "host/httpapi",
				"host/inprocess", "host/jsontool", "host/mcpserver", "host/page", "host/rpc", "host/web",
				"host/internal/activity", "host/internal/arrival", "host/internal/edge", "host/internal/httptool",
				"host/internal/mcptool", "host/internal/mux", "host/internal/policy", "host/internal/probes", "host/internal/quota",
				"host/internal/socket", "host/internal/upgrade", "internal/putbuffer", "internal/tokens",
			},
		},
		{
			// What makes a running host of the parts.
			name: "assembly", uses: []string{"wire", "contracts", "engine", "backends", "doors"},
			folders: []string{
				"host/embed", "host/snakepittest", "host/telemetry", "host/watch", "host/internal/datadir",
				"host/internal/deploy", "host/internal/formation", "host/internal/jobargs", "host/internal/node", "host/internal/storedjobs",
				"host/internal/takeover", "internal/joining", "internal/otelenv", "internal/pack",
			},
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
