package discover

import (
	"net/url"
	"strings"
)

// SocketTarget is the path of a Unix socket in the form that client.Dial and gRPC take for any
// path: they read a URL, and a comma separates targets.
func SocketTarget(path string) string {
	return "unix:" + strings.ReplaceAll((&url.URL{Path: path}).EscapedPath(), ",", "%2C")
}
