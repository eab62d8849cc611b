package toolhints

import "strings"

// IsNamedForMCP reports whether the host has made a session's name, for an MCP client or a model. Such a name is "mcp-"
// and at least 26 letters and digits. It may follow its owner's prefix, and may be that of a companion.
func IsNamedForMCP(session string) bool {
	const minRandom = 26
	name, _, _ := strings.Cut(session, companionMark)
	if _, own, hasOwner := strings.Cut(name, "/"); hasOwner {
		name = own
	}
	random, isMarked := strings.CutPrefix(name, "mcp-")
	isOther := func(r rune) bool { return (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') }
	return isMarked && len(random) >= minRandom && !strings.ContainsFunc(random, isOther)
}
