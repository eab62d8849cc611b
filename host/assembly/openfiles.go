package assembly

import (
	"strconv"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// filesPerWorker is how many descriptors a worker takes of one process: the shim has six for
	// it, and this process four, and as many again for the few that are being replaced.
	filesPerWorker = 6
	// ownFiles is how many descriptors the process needs for itself: files, sockets, a start, other nodes.
	ownFiles = 48
	// minClients is how many clients can connect, however many workers there are.
	minClients = 16
)

// checkOpenFiles refuses a start for which the process may not open enough files. Otherwise each
// worker beyond the limit would fail at its start, again and again.
func (s *settings) checkOpenFiles(limit int) error {
	workers := 0
	for _, p := range s.loaded.Pools {
		workers += p.Settings.PoolSize
	}
	need := ownFiles + filesPerWorker*workers
	if limit == 0 || need <= limit {
		return nil
	}
	e := errdefs.New(errdefs.InvalidConfig, "%d workers need %d open files, and this process may have %d", workers, need, limit)
	e.Hint = "start fewer workers, or raise the limit: `ulimit -n " + strconv.Itoa(need) + "`, with systemd LimitNOFILE=" + strconv.Itoa(need)
	return e
}

// maxClients returns how many clients may be connected: what the limit of open files leaves when
// all pools are as large as they may be.
func (s *settings) maxClients(limit int) int {
	workers := 0
	for _, p := range s.loaded.Pools {
		workers += max(p.Settings.PoolSize, p.Settings.MaxSize)
	}
	return max(minClients, limit-ownFiles-filesPerWorker*workers)
}

// maxClients returns a function that tells how many clients the API may have. It returns nil where
// the system has no limit of open files.
func (a *appliedConfig) maxClients() func() int {
	limit := maxOpenFiles()
	if limit == 0 {
		return nil
	}
	return func() int { return a.Load().maxClients(limit) - a.httpConnections() }
}

// httpConnections is the HTTP listener's share of the clients that may be connected.
func (a *appliedConfig) httpConnections() int {
	const most = 1024
	limit := maxOpenFiles()
	switch {
	case a.started.host.HTTPListen == "":
		return 0
	case limit == 0:
		return most
	default:
		return min(a.Load().maxClients(limit)/2, most)
	}
}
