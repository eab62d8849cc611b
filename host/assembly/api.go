package assembly

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/doors/socket"
	"github.com/snakepit-go/snakepit/internal/sockets"
)

// openSharedSocket opens the socket of the knob socket; nil: the host has none.
func (h *Host) openSharedSocket() (*socket.Shared, error) {
	c := h.set.loaded
	if c.Socket == "" || !h.cfg.Serve {
		return nil, nil
	}
	var inherited *socket.Shared
	if h.inherited != nil {
		inherited = h.inherited.Shared
	}
	return socket.Open(socket.Config{Path: c.SocketPath(), Mode: c.SocketMode, Group: c.SocketGroup}, inherited)
}

// listen opens the API's socket and writes host.json.
func (h *Host) listen() error {
	if !h.cfg.Serve {
		return nil
	}
	l, err := h.bindSocket()
	if err != nil {
		return err
	}
	h.listener = sockets.NewListener(l)
	if h.cfg.DataDir == "" {
		return nil
	}
	h.dirs.HTTPPort = h.http.port.Number()
	if err := h.dirs.WriteRecord(h.record); err != nil {
		return errors.Join(err, l.Close())
	}
	return nil
}

// recordStopping says in host.json that the host stops. A second `snakepit stop` then sends no
// signal, and only waits.
func (h *Host) recordStopping(awaits string) {
	if h.listener == nil || h.dirs.Data() == "" || h.Heir() != 0 {
		return // There is no host.json, or the successor is about to write its own.
	}
	r := h.record
	r.Stopping, r.Awaits = true, awaits
	if err := h.dirs.WriteRecord(r); err != nil {
		h.logger.Warn("the host's stop can't be recorded in host.json", "error", err)
	}
}

// bindSocket returns the inherited listener, or opens one.
func (h *Host) bindSocket() (*net.UnixListener, error) {
	if h.inherited != nil {
		l, ok := h.inherited.Listener.(*net.UnixListener)
		if !ok {
			return nil, fmt.Errorf("listen: the old process has handed over a %T", h.inherited.Listener)
		}
		return l, nil
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: h.dirs.Socket()})
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	return l, nil
}

// serve answers clients from the time the engine has its workers until ctx ends.
func (h *Host) serve(ctx context.Context) error {
	open := h.engine.Seated()
	if h.inherited != nil {
		open = h.complete // until all workers are reattached, callers wait in the listener's queue
	}
	select {
	case <-open:
	case <-ctx.Done():
		return h.closeListener()
	}
	listeners := h.listeners()
	if len(listeners) == 0 {
		<-ctx.Done()
		return nil
	}
	return h.newAPI().Serve(ctx, listeners...)
}

func (h *Host) newAPI() *rpc.Server {
	cfg := rpc.Config{
		Version: h.record.Version, DataDir: h.dirs.Data(), Warnings: h.warnings, Logger: h.logger.Named("rpc"),
		Upgrade: h.upgradeFunc(), StopTimeout: h.stopTimeout, Settle: h.settleHTTP, ReloadConfig: h.ReloadConfig, Reload: h.reloadWorkers, Overrides: h,
		MaxClients: h.maxClients(), Credentials: link.Credentials(),
		MayOperate: func(ctx context.Context) bool { return link.Caller(ctx).MayOperate() },
		Events:     h.telemetry.History(), Health: h.Health, Audit: h.audit, Access: h.accessServer(),
		Deploys: deploy.Server{Reconciler: h.deploys, Who: clientName},
	}
	if h.registry != nil {
		cfg.Cluster.Backup = registryBackups{h}
	}
	if h.node != nil {
		h.node.ConfigureAPI(&cfg)
	}
	return rpc.NewServer(h.engine, cfg)
}

// listeners returns the Unix socket and the cluster's port, where the host has them.
func (h *Host) listeners() (all []net.Listener) {
	if h.listener != nil {
		all = append(all, h.listener)
	}
	if h.shared != nil {
		all = append(all, h.shared.Listener)
	}
	if h.node != nil {
		all = append(all, h.node.API())
	}
	return all
}

// upgradeFunc returns nil where the host can't be upgraded in place.
func (h *Host) upgradeFunc() func(context.Context) (int, error) {
	if h.cfg.Successor == nil {
		return nil
	}
	return h.Upgrade
}

// stopTimeout is how long running calls may use the API after it has stopped accepting
// new ones. At a shutdown the engine has drained them before. At an upgrade it still
// drains them.
func (h *Host) stopTimeout() time.Duration {
	if h.Heir() != 0 {
		return h.set.host.UpgradeWait + h.longestCancelGrace()
	}
	return apiStopTimeout
}

// longestCancelGrace is the longest cancel_grace of all pools and a margin: a call that
// is cancelled may take that long to end.
func (h *Host) longestCancelGrace() time.Duration {
	var most time.Duration
	for _, p := range h.applied.Load().pools {
		most = max(most, p.CancelGrace)
	}
	return most + apiStopTimeout
}

// apiStopTimeout is the margin of longestCancelGrace, and the time for the last answers
// at a shutdown.
const apiStopTimeout = 2 * time.Second

func (h *Host) closeListener() error {
	if h.listener == nil {
		return nil
	}
	return h.listener.Close()
}
