package discover

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/config"
)

// Place is where a host keeps its state.
type Place struct {
	Dir   string // its data directory
	Named bool   // a data directory or an instance was named; otherwise Dir is the default
}

// ErrNoHome says that there's no default data directory.
var ErrNoHome = errors.New("there is no home folder (HOME isn't set)")

// PlaceOf returns where the host of a configuration keeps its state. dataDir and instance override the
// configuration unless they are empty. Errors: [ErrNoHome]; those of [InstanceDir].
func PlaceOf(c *config.Config, dataDir, instance string, getenv func(string) string) (Place, error) {
	base, err := BaseDir(c, dataDir, getenv)
	if err != nil {
		return Place{}, err
	}
	instance = cmp.Or(instance, c.Instance)
	dir, err := InstanceDir(base, instance)
	named := dataDir != "" || instance != "" || c.DataDirectory() != ""
	return Place{Dir: dir, Named: named}, err
}

// BaseDir is the data directory before any instance: dataDir, else the knob data_dir, else below
// XDG_STATE_HOME, else below the home folder.
func BaseDir(c *config.Config, dataDir string, getenv func(string) string) (string, error) {
	if named := cmp.Or(dataDir, c.DataDirectory()); named != "" {
		dir, err := filepath.Abs(named)
		if err != nil {
			return "", fmt.Errorf("data directory %s: %w", named, err)
		}
		return dir, nil
	}
	if state := getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "snakepit"), nil
	}
	if home := getenv("HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, ".local", "state", "snakepit"), nil
	}
	return "", ErrNoHome
}
