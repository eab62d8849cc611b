package sockets

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// maxPath is how many bytes the path of a Unix socket may have on this system.
const maxPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// shortParents are tried in this order. Every user can write them on Linux and macOS.
func shortParents() []string { return []string{"/tmp", "/var/tmp"} }

// ShortBases returns the short parents of this user's run folders, the preferred first. They may not exist, or
// belong to another user.
func ShortBases() []string { return named(fmt.Sprintf("snakepit-%d", os.Getuid())) }

// ShortBasesFor is Bases for the hosts of one XDG_RUNTIME_DIR, which stay apart from the user's other hosts.
func ShortBasesFor(runtimeDir string) []string {
	sum := sha256.Sum256([]byte(filepath.Clean(runtimeDir)))
	return named(fmt.Sprintf("snakepit-%d-%x", os.Getuid(), sum[:4]))
}

func named(name string) (all []string) {
	for _, parent := range shortParents() {
		all = append(all, filepath.Join(parent, name))
	}
	return all
}

// MkdirTemp makes a private folder in which a path of room bytes still fits a socket. The folder is in
// TMPDIR if that is short enough. The caller removes it.
func MkdirTemp(prefix string, room int) (dir string, err error) {
	const random = len("/4294967295") // what os.MkdirTemp adds
	for _, parent := range append([]string{os.TempDir()}, shortParents()...) {
		if len(parent)+len(prefix)+random+len("/")+room > maxPath {
			continue
		}
		if dir, err = os.MkdirTemp(parent, prefix); err == nil {
			return dir, nil
		}
	}
	if err == nil {
		err = fmt.Errorf("no folder leaves %d bytes of a socket's path", room)
	}
	return "", err
}
