package discover

import (
	"net/url"
	"strings"
)

// SocketTarget returns the path of a Unix socket as a target for client.Dial and gRPC. The path is escaped,
// because they read a target as a URL, and a comma separates targets.
func SocketTarget(path string) string {
	return "unix:" + strings.ReplaceAll((&url.URL{Path: path}).EscapedPath(), ",", "%2C")
}
