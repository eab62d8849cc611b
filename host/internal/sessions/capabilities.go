package sessions

import (
	"slices"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// stopHook ends a session's resources while the host can still store what they write. It isn't
// the close hook: adapters rely on a save before a close with moved, and a stop saves nothing.
const stopHook = "snakepit.session.stop"

// loadHook has a worker load a session's memory. It's the SDK's own hook, and no adapter's.
const loadHook = checkpoint.LoadTool

// What a worker may say of itself, beside the hooks that it has.
const (
	capableStop   = "session_stop"       // it has the stop hook
	capableWrites = "session_end_writes" // the close hook must run before the session goes on elsewhere
	// capableTracking says that a worker knows which sessions its adapter has. It takes the argument
	// taken_over in the restore hook and the save hook, and the close hook of a session that has moved.
	capableTracking = "tracks_sessions"
)

func isCapable(m *pool.Member, capability string) bool {
	worker := m.Worker()
	return worker != nil && slices.Contains(worker.Description().Capabilities, capability)
}

func tracksSessions(m *pool.Member) bool { return isCapable(m, capableTracking) }

// takesPartInMoves reports whether a worker is in service, and its adapter has a hook for a session that changes its home.
func takesPartInMoves(m *pool.Member) bool {
	isHooked := func(hook string) bool { return m.Pool().Hooked(m, hook) }
	return slices.ContainsFunc([]string{driver.HookRestore, driver.HookSave, driver.HookClose}, isHooked)
}

// hasWritingHooks reports whether the hooks by which a session leaves a worker may write to its memory.
func hasWritingHooks(m *pool.Member) bool { return hasOwnLeavingHook(m) || isCapable(m, capableWrites) }

// hasOwnLeavingHook reports whether a worker's adapter has on_session_save or on_session_close.
func hasOwnLeavingHook(m *pool.Member) bool {
	tools := m.Pool().Tools()
	return m.HasHook(driver.HookSave) || (tools != nil && tools.HasOwnCloseHook())
}
