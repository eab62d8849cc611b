package logcategory

import "strings"

// Names lists the categories.
const Names = "host, pool, worker, shim, rpc, cluster, raft, telemetry"

// Of returns the category for a name, or "" if there is none. The name may be that of a category, of a
// logger, or of a category of the Elixir project.
func Of(name string) string {
	name = strings.ToLower(name)
	switch name {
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
