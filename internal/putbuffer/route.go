package putbuffer

import (
	"os"
	"strings"
)

// Route is how workers get at a buffer.
type Route int

const (
	// Copy has each call carry the buffer.
	Copy Route = iota
	// Proc has workers open this process's descriptor in /proc. They must be of its user, and see it there.
	Proc
	// Socket is Proc, and also hands the descriptor out over a Unix socket.
	Socket
)

// Worker is what a host tells of one of its workers.
type Worker struct {
	Pool        string
	Runtime     string // empty: the worker hasn't described itself yet
	BufferScope string
}

// RouteTo returns Socket if all pools are known to have workers that can ask this process for a buffer,
// and Copy otherwise. Workers in Go don't count, since they read no shared buffer by any route.
func RouteTo(pools []string, workers []Worker) Route {
	own := scope()
	known := map[string]bool{}
	for _, w := range workers {
		if w.Runtime == "" {
			continue
		}
		known[w.Pool] = true
		if isGo := strings.HasPrefix(w.Runtime, "go "); !isGo && w.BufferScope != own {
			return Copy
		}
	}
	for _, pool := range pools {
		if !known[pool] {
			return Copy
		}
	}
	if own == "" {
		return Copy
	}
	return Socket
}

// scope names the abstract sockets that this process shares with others: those of one network namespace,
// in one boot of one machine. It's empty where there are none.
func scope() string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	network, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(boot)) + " " + network
}
