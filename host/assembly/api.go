package assembly

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/host/internal/doors/activity"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/doors/socket"
	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/sockets"
)

// openSharedSocket opens the socket of the knob socket; nil: the host has none.
func openSharedSocket(c *config.Config, serves bool, from *upgrade.Inheritance) (*socket.Shared, error) {
	if c.Socket == "" || !serves {
		return nil, nil
	}
	var inherited *socket.Shared
	if from != nil {
		inherited = from.Shared
	}
	return socket.Open(socket.Config{Path: c.SocketPath(), Mode: c.SocketMode, Group: c.SocketGroup}, inherited)
}

// listen opens the API's socket and writes host.json.
func (h *Host) listen() error {
	if !h.cfg.Serve {
		return nil
	}
	l, err := bindSocket(h.dirs.Socket(), h.inherited)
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
func bindSocket(path string, inherited *upgrade.Inheritance) (*net.UnixListener, error) {
	if inherited != nil {
		l, ok := inherited.Listener.(*net.UnixListener)
		if !ok {
			return nil, fmt.Errorf("listen: the old process has handed over a %T", inherited.Listener)
		}
		return l, nil
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: path})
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
		if h.listener == nil {
			return nil
		}
		return h.listener.Close()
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
		StopTimeout: h.upgrader.stopTimeout, Settle: h.upgrader.settleHTTP, ReloadConfig: h.ReloadConfig, Reload: h.reloader.reloadWorkers, Overrides: h,
		MaxClients: h.applied.maxClients(), Credentials: link.Credentials(), Identify: h.tokens.roster.identify,
		Events: h.telemetry.History(), Health: h.Health, Audit: h.audit.record, Access: h.tokens.server(h.PageURL),
		Deploys: deploy.Server{Reconciler: h.deploys, Who: clientName}, Erase: h.EraseSessions, CallLog: activity.CallLog{Survey: h.survey()},
		Workers: h.workersWithDeviceMemory,
	}
	if h.cfg.Successor != nil {
		cfg.Upgrade = h.Upgrade
	}
	if h.registry != nil {
		cfg.Cluster.Backup = h.backups.Load()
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

// apiStopTimeout is the margin of longestCancelGrace, and the time for the last answers
// at a shutdown.
const apiStopTimeout = 2 * time.Second
