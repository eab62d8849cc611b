package logcategory

import "strings"

// Names lists the categories.
const Names = "host, pool, worker, shim, rpc, cluster, raft, telemetry"

// Of is the category of a name: its own, a logger's, or one of the Elixir project; empty: it has
// none.
func Of(name string) string {
	switch name = strings.ToLower(name); name {
	case "host", "pool", "worker", "shim", "rpc", "cluster", "raft", "telemetry":
		return name
	case "backups", "general", "startup", "shutdown":
		return "host"
	case "lifecycle":
		return "pool"
	case "http", "grpc", "bridge":
		return "rpc"
	case "link", "enrol", "peers", "lease", "neighbours":
		return "cluster"
	}
	return ""
}
