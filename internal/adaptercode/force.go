package adaptercode

import (
	"os"
	"path/filepath"
)

// forceFile is in a host's data directory while an upgrade is to go on after a failed trial. The command writes it, and
// both processes read it: the old process may be of a version that passes nothing on to the new one.
const forceFile = "upgrade-force"

// Force makes the next upgrade of the host with this data directory a forced one, until undo is called.
func Force(dataDir string) (undo func(), err error) {
	undo = func() { TakeForce(dataDir) }
	return undo, os.WriteFile(filepath.Join(dataDir, forceFile), nil, 0o600)
}

// IsForced reports whether Force holds for the upgrade that begins now.
func IsForced(dataDir string) bool {
	_, err := os.Stat(filepath.Join(dataDir, forceFile))
	return err == nil
}

// TakeForce is IsForced for the last reader. A command that is killed then forces no later upgrade.
func TakeForce(dataDir string) bool { return os.Remove(filepath.Join(dataDir, forceFile)) == nil }
