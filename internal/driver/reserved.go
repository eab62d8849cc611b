package driver

import (
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// These are the names of tools that belong to neither an adapter nor the embedding program.
// Session hooks are called as tools of a worker, and workers reach a session's state as
// tools of the host. All names begin with "snakepit."; arguments and results are msgpack
// (proto/values).
const (
	// HookOpen tells a worker that it's the home of a new session: {}; result: nothing.
	HookOpen = "snakepit.session.open"
	// HookRestore tells a worker that it's the home of a session that had another home
	// before: {"state": {key: bytes}, "saved": bytes or nil}; result: nothing.
	HookRestore = "snakepit.session.restore"
	// HookSave asks the home what the next home is to get in a planned move: {}; result:
	// bytes, or nil.
	HookSave = "snakepit.session.save"
	// HookClose tells a worker that a session whose home it was has ended or moved:
	// {"moved": bool}; result: nothing.
	HookClose = "snakepit.session.close"

	// StateGet returns the state of the calling tool's session: {}; result: {key: [bytes,
	// version]}.
	StateGet = "snakepit.state.get"
	// StateSet changes that state: {"changes": [{"key": text, "value": bytes or absent to
	// delete, "expected": version or absent}]}; result: the version.
	StateSet = "snakepit.state.set"

	// Report hands the host an adapter's metrics, events and spans (proto/LANE.md); result: nothing.
	Report = "snakepit.telemetry"
	// Stacks asks a worker what its threads do (proto/LANE.md).
	Stacks = "snakepit.stacks"
	// Result runs nothing, and gives a caller what the call with Request.CallID gives.
	Result = "snakepit.result"
)

// These are the capabilities by which a worker says which session hooks its adapter has.
// Other hooks aren't called.
const (
	capableOpen    = "session_open"
	capableRestore = "session_restore"
	capableSave    = "session_save"
	capableClose   = "session_close"
)

// capableAffinity is the prefix of the capability by which a worker says which affinity its
// adapter asks for.
const capableAffinity = "affinity_"

// reserved is the prefix of the names that adapters and embedding programs can't give to
// tools.
const reserved = "snakepit."

// IsReserved reports whether a tool name is reserved.
func IsReserved(tool string) bool { return strings.HasPrefix(tool, reserved) }

// ReservedToolName refuses a reserved name.
func ReservedToolName(tool string) error {
	e := errdefs.New(errdefs.InvalidToolName, "tool name %q begins with %s", names.Cut(tool), reserved)
	e.Hint = "such names are the host's own: choose another"
	return e
}

// HooksOf returns the session hooks that a worker's capabilities name. Other capabilities
// are ignored.
func HooksOf(capabilities []string) (hooks []string) {
	for _, h := range [][2]string{
		{capableOpen, HookOpen}, {capableRestore, HookRestore}, {capableSave, HookSave}, {capableClose, HookClose},
	} {
		if slices.Contains(capabilities, h[0]) {
			hooks = append(hooks, h[1])
		}
	}
	return hooks
}

// AffinityOf returns the affinity that a worker's capabilities ask for. If they name none, it
// returns [AffinityHome] when the adapter has session hooks, since hooks keep something of a
// session in the home's memory. Otherwise it returns the empty affinity.
func AffinityOf(capabilities []string) Affinity {
	for _, c := range capabilities {
		if a, ok := strings.CutPrefix(c, capableAffinity); ok && a != "" && Affinity(a).Valid() {
			return Affinity(a)
		}
	}
	if len(HooksOf(capabilities)) > 0 {
		return AffinityHome
	}
	return ""
}

// HookMethod is the name of a hook's method in an adapter.
func HookMethod(hook string) string {
	return "on_session_" + strings.TrimPrefix(hook, "snakepit.session.")
}
