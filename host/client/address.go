package client

import (
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/discover"
)

// splitAddresses splits a list of addresses, and drops repeated ones. A socket whose path has a
// comma is one address.
func splitAddresses(target string) (all []string) {
	if path, ok := socketPath(target); ok && isSocket(path) {
		return []string{address(target)}
	}
	for a := range strings.SplitSeq(target, ",") {
		a = strings.TrimSpace(a)
		if a != "" && !slices.Contains(all, address(a)) {
			all = append(all, address(a))
		}
	}
	return all
}

// address translates the path of a socket into gRPC's form.
func address(target string) string {
	path, ok := socketPath(target)
	if !ok {
		return target
	}
	if out := discover.SocketTarget(path); out == "unix:"+path {
		return out
	}
	if whole, err := filepath.Abs(path); err == nil { // gRPC doesn't decode a relative path
		path = whole
	}
	return discover.SocketTarget(path)
}

// socketPath returns the path that a target names: as it is, or as a URL. A URL needs no
// escapes where its path has no percent sign.
func socketPath(target string) (path string, ok bool) {
	isRelative := strings.HasPrefix(target, ".") && !strings.Contains(target, "://")
	if filepath.IsAbs(target) || isRelative {
		return target, true
	}
	path, ok = strings.CutPrefix(target, "unix:")
	if rest, isURL := strings.CutPrefix(path, "//"); isURL {
		path = rest
		ok = ok && strings.HasPrefix(rest, "/") // otherwise it names a machine
	}
	if decoded, err := url.PathUnescape(path); err == nil {
		path = decoded
	}
	return path, ok && path != ""
}

func isSocket(path string) bool {
	f, err := os.Stat(path)
	return err == nil && f.Mode()&os.ModeSocket != 0
}
