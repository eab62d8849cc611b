package assembly

import (
	"context"
	"errors"
	"sync"
	"time"
)

// launchParts starts the goroutine that owns all others. It lives until Shutdown; the
// end of ctx doesn't stop it.
func (h *Host) launchParts(ctx context.Context) {
	live := context.WithoutCancel(ctx)
	forced, force := context.WithCancel(live)
	h.force = force
	h.backups.Store(h.newBackupWriter())
	var all sync.WaitGroup
	serving, endHTTP := context.WithCancel(forced)
	h.http.end, h.http.forced = endHTTP, forced.Done()
	all.Go(func() {
		defer close(h.done)
		defer h.force()
		h.runWithHTTP(forced, serving)
	})
}

// runWithHTTP is run with the HTTP listener beside it, whose connections outlast the other parts in an upgrade.
func (h *Host) runWithHTTP(forced, serving context.Context) {
	defer h.http.port.Close()
	var listener sync.WaitGroup
	listener.Go(func() { h.serveHTTP(serving) })
	h.run(forced, func() {
		if !h.http.port.HasLeft() || h.Heir() == 0 {
			h.http.end()
			listener.Wait()
		}
	})
	if h.http.port.HasLeft() {
		h.http.linger(serving)
	}
	listener.Wait()
}

// run starts the parts and ends them in order: the API, the engine with its workers,
// the launcher, the files.
func (h *Host) run(forced context.Context, endHTTP func()) {
	defer h.probes.Close()
	defer h.buffers.Close()
	var parts sync.WaitGroup
	launching, endLaunching := context.WithCancel(forced)
	observing, endObserving := context.WithCancel(forced)
	parts.Go(func() { h.telemetry.Run(observing, h.record.Node) })
	if h.journal != nil {
		parts.Go(func() { h.journal.Run(launching) })
	}
	parts.Go(func() { h.memory.store.Run(launching) }) // It outlasts the engine, whose stop takes last checkpoints.
	parts.Go(func() { h.callLog.Run(launching) })
	parts.Go(func() { h.tokens.run(launching) })
	parts.Go(func() {
		defer endObserving()          // Telemetry ends after the last reports of workers.
		_ = h.launcher.Run(launching) // it ends only with its context
	})

	engineCtx, endEngine := context.WithCancel(forced)
	engineDone := make(chan error, 1)
	parts.Go(func() { engineDone <- h.engine.Run(engineCtx) })

	parts.Go(func() { _ = h.watchers.run(engineCtx) }) // an error means that a watcher couldn't be closed
	parts.Go(func() { pruneWorkerLogs(engineCtx, h.dirs.Logs(), h.ledger, h.engine) })
	upkeep := &runFolderUpkeep{
		dirs: h.dirs, launcher: h.launcher, listener: h.listener, engine: h.engine, watchers: h.watchers,
		isUpgrading: h.upgrader.upgrading.Load, logger: h.logger,
	}
	parts.Go(func() { upkeep.keep(engineCtx) })
	parts.Go(func() { upkeep.refresh(engineCtx) })
	parts.Go(func() { keepCopies(engineCtx, h.applied, h.engine, h.logger) })
	parts.Go(func() { h.reloader.followOverrides(engineCtx) })
	parts.Go(func() { checkReadLinks(engineCtx, h.applied, h.logger) })
	parts.Go(func() { h.leftJobs.run(engineCtx) })
	h.jobs.Start()
	parts.Go(func() { h.jobs.KeepSchedules(engineCtx) })
	parts.Go(func() { h.followErasures(engineCtx) })
	var deploying sync.WaitGroup
	if h.deploys != nil {
		deploying.Go(func() { followDeploys(engineCtx, h.deploys, h.stop, h.engine.Seated(), h.registry.Ready()) })
	}
	deploying.Go(func() { h.unloadable.run(engineCtx, h.engine, h.complete) })
	if h.node != nil {
		parts.Go(func() { h.node.Run(launching) })
		parts.Go(func() { h.node.FollowDisk(engineCtx) })
		parts.Go(func() { h.node.FollowDrain(engineCtx) })
		parts.Go(func() { h.node.AwaitSpareVoter(engineCtx, h.complete) })
	}
	parts.Go(func() { h.backups.Load().runBucket(engineCtx) })
	if schedule := h.backups.Load().schedule; schedule != nil {
		parts.Go(func() { schedule.Run(engineCtx) })
	}

	apiCtx, endAPI := context.WithCancel(forced)
	apiDone := make(chan error, 1)
	parts.Go(func() { apiDone <- h.serve(apiCtx) })

	var err error
	select {
	case <-h.stop.begun:
		h.recordStopping("")
		h.engine.NoteStop()
		if h.Heir() == 0 {
			h.jobs.AwaitRescues(forced)
		}
		if h.isDetaching() {
			h.beginDetach(forced)
		} else if h.Heir() == 0 {
			h.awaitRunningJobs(forced)
			if h.node != nil {
				h.node.HandOverSessions(forced)
			}
		}
	case <-forced.Done():
	case err = <-h.lostPort():
	case err = <-engineDone:
		engineDone <- nil
	case err = <-apiDone:
		apiDone <- nil
	case <-h.registryDone(): // closeFiles returns its error
	}
	if h.Heir() != 0 { // new connections wait for the successor; calls on the old ones continue
		overdue := time.Now().Add(h.set.host.UpgradeWait)
		endAPI()
		err = errors.Join(err, <-apiDone)
		apiDone <- nil
		h.upgrader.leaveRunningJobs(forced, overdue)
	}
	endEngine() // The engine drains: running calls finish, and the API still sends their answers.
	err = errors.Join(err, <-engineDone)
	if h.node != nil && h.Heir() == 0 {
		h.node.HandOverResults(forced)
		h.memory.store.AwaitLastCheckpoints(forced, h.engine.SaveBacklog)
	}
	if h.node != nil {
		err = errors.Join(err, h.node.EndMembership(forced))
	}
	endAPI()
	err = errors.Join(err, <-apiDone)
	h.jobs.Close()
	if h.stop.hasBegun() {
		h.upgrader.awaitStartingSuccessor()
	}
	// A worker on trial must be gone before the launcher leaves the others.
	deploying.Wait()
	if h.upgrader.handsOver() && h.dirs.Restorations() == 0 { // No successor finds a shim whose socket was removed.
		err = errors.Join(err, h.launcher.Leave(max(h.set.host.OrphanGrace, successorGrace)))
	} else if h.isDetaching() && forced.Err() == nil {
		err = errors.Join(err, h.endDetach(forced))
	}
	endLaunching()
	endHTTP()
	parts.Wait()
	h.lastCalls.leave(forced)
	if h.node != nil && h.http.port.HasLeft() {
		h.node.KeepForwardedCalls()
	}
	h.err = errors.Join(err, h.closeFiles(), h.upgrader.releaseSuccessor())
}
