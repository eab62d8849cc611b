package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/plugin"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// runBase makes the parent of all run folders: short, private to the user, in memory if
// it can.
func runBase(data string) (string, error) {
	base := runBaseOf(data)
	err := os.MkdirAll(base, 0o700)
	switch {
	case err != nil && filepath.Dir(base) == data:
		return "", dirError(data, err)
	case err != nil:
		return "", runError(base, err)
	}
	return base, checkPrivate(base)
}

// runBaseOf is the path of the parent of all run folders. It may not exist.
func runBaseOf(data string) string {
	xdg := os.Getenv("XDG_RUNTIME_DIR")
	switch {
	case xdg != "" && writable(xdg):
		return shortEnough(filepath.Join(xdg, "snakepit"), sockets.ShortBasesFor(xdg))
	case os.Getuid() == 0 && writable("/run"):
		return "/run/snakepit"
	case data != "":
		return shortEnough(filepath.Join(data, "run"), sockets.ShortBases())
	default:
		return shortEnough(filepath.Join(os.TempDir(), fmt.Sprintf("snakepit-%d", os.Getuid())), sockets.ShortBases())
	}
}

// shortEnough returns usual if the sockets of workers fit below it, and else the first of short that
// is private or can be made.
func shortEnough(usual string, short []string) string {
	if plugin.LongestSocketIn(filepath.Join(usual, randomName())) <= plugin.MaxSocketPath {
		return usual
	}
	for _, base := range short { // A successor must find the folder that its predecessor has chosen.
		if checkPrivate(base) == nil {
			return base
		}
	}
	for _, base := range short {
		if existing(base) == "" && writable(filepath.Dir(base)) {
			return base
		}
	}
	return short[0] // The caller's check says what is wrong with it.
}

// sharedRunBases returns the parents of run folders that belong to no single data directory.
func sharedRunBases() []string {
	longData := strings.Repeat("/x", plugin.MaxSocketPath)
	return uniq(runBaseOf(""), runBaseOf(longData))
}

// checkPrivate fails unless the folder belongs to this user, and no other user can open
// it.
func checkPrivate(base string) error {
	st, err := os.Lstat(base)
	if err != nil {
		return runError(base, err)
	}
	if !discover.IsPrivate(st) {
		return runError(base, errors.New("it isn't a folder that only this user can open"))
	}
	return nil
}

func writable(dir string) bool {
	f, err := os.CreateTemp(dir, ".snakepit-*")
	if err != nil {
		return false
	}
	_ = f.Close()
	return os.Remove(f.Name()) == nil
}

// runError is the error for a run folder or its parent.
func runError(dir string, err error) error {
	reason := errdefs.InvalidConfig
	if isDiskFull(err) {
		reason = errdefs.DiskFull
	}
	e := errdefs.Wrap(reason, err, "folder %s, for the host's sockets", dir)
	e.Hint = "set XDG_RUNTIME_DIR, or --data-dir without it, to a folder that only this user can write and that has room"
	return e
}
