package embed

import (
	"context"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
)

// Host is a host inside this program. It implements snakepit.Caller.
type Host struct{ assembled *assembly.Host }

var (
	_ snakepit.Caller        = (*Host)(nil)
	_ snakepit.Withdrawer    = (*Host)(nil)
	_ snakepit.SessionCopier = (*Host)(nil)
)

// Start starts a host and returns it once every pool has its workers. ctx bounds only
// the start. A failed start leaves no process, folder or listener of its own. Workers
// that an earlier host left in the data directory survive it.
func Start(ctx context.Context, cfg Config) (*Host, error) {
	assembled, err := assembly.Start(ctx, cfg.forAssembly())
	if err != nil {
		return nil, err
	}
	return &Host{assembled}, nil
}

// Close implements snakepit.Caller. It's Shutdown without the caller's deadline.
// Later requests to the host fail with draining. [Host.Detach] ends the host without its workers.
func (h *Host) Close() error { return h.assembled.Close() }

// Shutdown lets running calls finish for up to shutdown_timeout. Unless that knob is set, it first waits for running
// stored jobs that have no further attempt, for up to stream_timeout, and serves meanwhile. Then it stops the workers, and
// returns when all goroutines and processes of the host have ended. If ctx ends first,
// the workers are killed at once. It may be called again, and at any time.
func (h *Host) Shutdown(ctx context.Context) error { return h.assembled.Shutdown(ctx) }

// Wait blocks until the host has ended, and returns the reason; nil after Close or
// Shutdown. ctx bounds only the waiting.
func (h *Host) Wait(ctx context.Context) error { return h.assembled.Wait(ctx) }

// Detach ends the host without ending its workers, for a planned restart. The next [Start] on the same data
// directory, in this process or another, takes them over. If none comes within orphan_grace, they are killed.
//
// A running call with a snakepit.CallID goes on in its worker. Its caller here gets host_unreachable, and
// snakepit.Result gets its outcome from the next host. Other calls get shutdown_timeout, as at [Host.Close], and so
// does a call with an id that waits for a worker, or runs on a worker that is being replaced. A host tool that is
// running when the host ends fails, so Detach also waits for a pause in those, for as long and a second more.
//
// Each session that runs no call gets a checkpoint first, because the next start replaces the workers whose knobs,
// environment or shipped code have changed. The calls on those workers end with outcome_unknown. Any other worker
// keeps its code until [Host.Reload]. A node of a cluster keeps its sessions for orphan_grace, or five minutes at most.
//
// A session that uses its memory ends its resources before that checkpoint, and its next call makes them anew. A
// session is told of a loss if its worker is replaced during its call, or if long calls had all slots, so that
// its resources couldn't end. A tool that ignores its cancel still costs its worker, with the other calls there.
//
// Under the next host, a call that was taken over waits for the program's host tools until orphan_grace after Start
// has returned, and for half of its remaining time at most. In a cluster the sessions' calls wait or fail meanwhile.
// A worker that runs a session's call is frozen while its node is away, and is killed after stop_after.
//
// Detach blocks until the host has ended. Without a data directory, with an orphan_grace of zero, and on other
// systems than Linux, it's Close. After the first of Detach, Close and Shutdown, the others only wait for the end.
func (h *Host) Detach() error { return h.assembled.Detach() }

// Leave ends this node's membership in its cluster for good, and then the host. Its
// sessions move to other nodes, and its running calls finish. If it leads, another node
// takes over. It blocks until the host has ended. When ctx ends before, the rest is
// stopped as by [Host.Shutdown].
//
// Errors: conflict for the last member and for a host by itself; no_quorum while no
// majority answers, and then nothing has changed; otherwise the registry's error, or the
// reason why no other node takes the last copy of a session's memory, and then the node is
// still a member.
func (h *Host) Leave(ctx context.Context) error { return h.assembled.Leave(ctx) }

// Socket returns the path of the API's socket; empty: the host has no API. If the knob socket is
// set, Socket returns its path.
func (h *Host) Socket() string { return h.assembled.Socket() }

// URL returns the address of the listener of the knob http_listen; empty: there is none.
func (h *Host) URL() string { return h.assembled.URL() }

// PageURL returns a new address of the web page, which signs one browser in as an operator within 15 minutes;
// empty: there is no listener.
func (h *Host) PageURL() string { return h.assembled.PageURL() }

// HealthURL returns the address of the listener of the knob health_listen; empty: there is none.
func (h *Host) HealthURL() string { return h.assembled.HealthURL() }

// ClusterAddress is the address where other nodes and clients reach this host; empty
// for a host by itself.
func (h *Host) ClusterAddress() string { return h.assembled.ClusterAddress() }
