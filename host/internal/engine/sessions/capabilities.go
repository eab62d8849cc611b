package sessions

import (
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// stopHook ends a session's resources while the host can still store what they write as they end. The close hook can't
// serve for that, since the session may go on at its home after all.
const stopHook = "snakepit.session.stop"

// loadHook makes a worker load a session's memory. The SDK implements this hook, not the adapter.
const loadHook = checkpoint.LoadTool

// The capabilities that a worker may list in its description, in addition to its hooks.
const (
	capableStop   = "session_stop"       // the worker has the stop hook
	capableWrites = "session_end_writes" // the close hook must run before the session goes on elsewhere
	// capableTracking says that the worker keeps track of which sessions its adapter holds. Such a worker accepts the
	// argument taken_over in the restore hook and the save hook, and expects the close hook when a session has moved away.
	capableTracking = "tracks_sessions"
	// capableCopies says that the restore hook of a copy gets the bytes that the original's save hook has given.
	capableCopies = "restores_copies"
)

func isCapable(m *pool.Member, capability string) bool {
	worker := m.Worker()
	return worker != nil && slices.Contains(worker.Description().Capabilities, capability)
}

func tracksSessions(m *pool.Member) bool { return isCapable(m, capableTracking) }

// dropsSavedOfCopies reports whether a worker has both hooks, and the Python SDK of version 1.2. That SDK drops a
// checkpoint's saved bytes unless they name the session itself.
func dropsSavedOfCopies(m *pool.Member) bool {
	return m.HasHook(driver.HookSave) && tracksSessions(m) && !isCapable(m, capableCopies)
}

// takesPartInMoves reports whether a worker is in service, and its adapter has the restore, save or close hook.
func takesPartInMoves(m *pool.Member) bool {
	isHooked := func(hook string) bool { return m.Pool().Hooked(m, hook) }
	return slices.ContainsFunc([]string{driver.HookRestore, driver.HookSave, driver.HookClose}, isHooked)
}

// hasWritingHooks reports whether the hooks that run when a session leaves m may write to the session's memory.
func hasWritingHooks(m *pool.Member) bool { return hasOwnLeavingHook(m) || isCapable(m, capableWrites) }

// hasOwnLeavingHook reports whether a worker's adapter has on_session_save or on_session_close.
func hasOwnLeavingHook(m *pool.Member) bool {
	tools := m.Pool().Tools()
	return m.HasHook(driver.HookSave) || (tools != nil && tools.HasOwnCloseHook())
}
