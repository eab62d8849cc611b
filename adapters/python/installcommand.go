package python

import (
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/program"
	"github.com/snakepit-go/snakepit/internal/venv"
)

// This module, and its program.
const (
	module  = "github.com/snakepit-go/snakepit"
	command = module + "/cmd/snakepit"
)

// installCommand is the command line that installs the SDK into an environment. It's typed
// into the shell that this program was started from.
func installCommand(environment string) string {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		build = &debug.BuildInfo{}
	}
	executable, err := os.Executable()
	if err != nil {
		executable = "snakepit"
	}
	return snakepit(build, executable) + " install-sdk " + venv.Quote(environment)
}

// snakepit returns the command line that starts the program snakepit. If the running program is
// snakepit, that's its name. Otherwise it's `go run`, at the version that the running program is built
// from.
func snakepit(build *debug.BuildInfo, executable string) string {
	own := build.Path == command || build.Path == module+"/cmd/host"
	// What `go run` builds is gone afterwards.
	if own && !strings.Contains(filepath.ToSlash(executable), "/go-build") {
		return named(executable)
	}
	if version := released(build); version != "" {
		return "go run " + command + "@" + version
	}
	if runtime.GOOS == "windows" {
		return "go run " + command
	}
	// Nobody can download this version, because it's a checkout or was replaced by a checkout. The
	// command has no double quotes, which slog would escape, so that it can be pasted from a log.
	return `go run -C $(go list -m -f '{{.Dir}}' ` + module + `) ./cmd/snakepit`
}

// named returns a program's name if PATH leads to that program, and otherwise its path.
func named(executable string) string {
	name := filepath.Base(executable)
	if found, ok := program.OnPath(name); ok && files.Same(found, executable) {
		return venv.Quote(name)
	}
	return venv.Quote(executable)
}

// released is the version of this module in a build, if it can be downloaded.
func released(build *debug.BuildInfo) string {
	found := debug.Module{}
	// A build of this module's own packages comes from a checkout, unless it's `go run PACKAGE@VERSION`.
	if build.Main.Path == module && build.Main.Sum != "" {
		found = build.Main
	}
	for _, dep := range build.Deps {
		if dep.Path == module {
			found = *dep
		}
	}
	if found.Replace != nil || !strings.HasPrefix(found.Version, "v") || strings.Contains(found.Version, "+dirty") {
		return ""
	}
	return found.Version
}
