package errdefs

// Origin names what has failed, where the reason doesn't tell and a caller acts on it. Most errors have none.
type Origin string

// The origins. A peer may send others.
const (
	// OriginHook is a hook that prepares the call's session. The tool hasn't run.
	OriginHook Origin = "hook"
	// OriginPort is the HTTP port, which has ended a request before it began to serve it.
	OriginPort Origin = "port"
	// OriginHostTool is a host tool that has returned an error whose text only its program's log has.
	OriginHostTool Origin = "host_tool"
)
