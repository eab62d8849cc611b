package discover

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/userfile"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The variables that say which host is meant, beside those of the knobs data_dir and instance.
const (
	HostVariable   = "SNAKEPIT_HOST"   // its address, or several, as the flag --host has them
	ConfigVariable = "SNAKEPIT_CONFIG" // its configuration
)

// Target is the address of the host that an environment means. That is SNAKEPIT_HOST, else the host
// of SNAKEPIT_DATA_DIR, SNAKEPIT_INSTANCE or the file SNAKEPIT_CONFIG, else the host of the default
// data directory, else the only host that this user runs on this machine. A call that is meant for a
// host that restarts must not reach another host. So that last choice counts only if no host has
// ever run in the default data directory.
//
// Errors: host_unreachable, if there is none or there are several; invalid_config.
func Target(environ []string) (string, error) {
	getenv := lookup(environ)
	if target := getenv(HostVariable); target != "" {
		return userfile.Expand(target, userfile.Home(getenv))
	}
	c, err := Locate(config.Sources{Environ: environ, Home: userfile.Home(getenv)}, getenv(ConfigVariable))
	if err != nil {
		return "", err
	}
	p, err := PlaceOf(c, "", "", getenv)
	if errors.Is(err, ErrNoHome) {
		e := errdefs.New(errdefs.HostUnreachable, "no host is named, and %v", err)
		e.Hint = "give the host's socket, or set SNAKEPIT_HOST or SNAKEPIT_DATA_DIR"
		return "", e
	}
	if err != nil {
		return "", err
	}
	found, err := Find(p, getenv)
	if err != nil {
		e := *errdefs.Of(err)
		e.Hint = "start one with `snakepit serve FILE.py`, or say where it is: by its socket, or with SNAKEPIT_HOST, SNAKEPIT_DATA_DIR or SNAKEPIT_CONFIG"
		if len(found.Others) > 0 {
			e.Hint = "choose one by its socket, or set SNAKEPIT_HOST or SNAKEPIT_DATA_DIR"
		}
		return "", &e
	}
	if found.Elsewhere && found.Expected {
		e := found.NotElsewhere(p)
		e.Hint = "if you mean that host, name it by its socket, or with SNAKEPIT_HOST or SNAKEPIT_DATA_DIR"
		return "", e
	}
	return SocketTarget(found.Host.Socket), nil
}

func lookup(environ []string) func(string) string {
	find := config.Lookup(environ)
	return func(name string) string {
		value, _ := find(name)
		return value
	}
}

// Locate reads where the host of a configuration file keeps its state. If file is "", no file is read.
func Locate(src config.Sources, file string) (*config.Config, error) {
	if file != "" {
		path, err := userfile.Expand(file, src.Home)
		if err != nil {
			return nil, fileError(file, err)
		}
		if src.YAML, err = ReadConfig(path); err != nil {
			return nil, fileError(file, err)
		}
		src.File = path
	}
	return config.Locate(src)
}

// ReadConfig reads a configuration file. It reads one byte more than config.MaxFile, so that a
// longer file is noticed.
func ReadConfig(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // only read
	return io.ReadAll(io.LimitReader(f, config.MaxFile+1))
}

func fileError(name string, err error) error {
	var path *fs.PathError
	if errors.As(err, &path) {
		err = path.Err
	}
	return errdefs.Wrap(errdefs.InvalidConfig, err, "configuration %s", name)
}
