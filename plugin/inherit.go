package plugin

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/proto/names"
)

// minSecret is how long the secret must be for variables to be searched for it. A shorter one is
// likely to be a part of harmless values.
const minSecret = 8

// inherit returns the variables of the host's environment that a worker gets: those that
// patterns select and those that it can't do without, less those that are the host's own.
// A variable that holds the host's secret is the host's own, whatever its name.
func inherit(host, patterns []string, secret string) []string {
	var env []string
	for _, kv := range host {
		key, value, ok := strings.Cut(kv, "=")
		switch {
		case !ok, key == "", isHostsOwn(key), len(secret) >= minSecret && strings.Contains(value, secret):
		case isNeeded(key) || selects(patterns, key):
			env = append(env, key+"="+wherever(key, value))
		}
	}
	return env
}

// isHostsOwn reports whether a variable is about the host's process alone, or would mislead a
// worker.
func isHostsOwn(key string) bool {
	switch key {
	case "SNAKEPIT_CONFIG", "SNAKEPIT_DATA_DIR", "SNAKEPIT_INSTANCE": // a tool finds its host by them
		return false
	case "NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC", "LISTEN_FDS", "LISTEN_FDNAMES", "LISTEN_PID", "LISTEN_PIDFDID", // systemd's, for one process
		"JOURNAL_STREAM",     // says that standard error is the journal
		"_", "PWD", "OLDPWD", // of the shell that started the host
		"PYTHONEXECUTABLE", "PYTHONPLATLIBDIR", "__PYVENV_LAUNCHER__": // of one interpreter, and others don't start with them
		return true
	}
	for _, service := range []string{"SNAKEPIT_SERVICE_", "SNAKEPIT_PORT"} { // Kubernetes' for a service called snakepit
		if strings.HasPrefix(key, service) {
			return false
		}
	}
	return strings.HasPrefix(key, "SNAKEPIT_") && !names.IsBridgeVariable(key) || strings.HasPrefix(key, "PLUGIN_")
}

// wherever makes the path by which a tool finds its host independent of the working directory.
func wherever(key, value string) string {
	if key != "SNAKEPIT_CONFIG" && key != "SNAKEPIT_DATA_DIR" || value == "" || strings.HasPrefix(value, "~") {
		return value
	}
	if path, err := filepath.Abs(value); err == nil {
		return path
	}
	return value
}

// isNeeded reports whether a worker gets a variable whatever the patterns say: without it, the
// worker may not start, or not find its user's files, locale or GPUs.
func isNeeded(key string) bool {
	exact := []string{
		"PATH", "HOME", "USER", "LOGNAME", "SHELL", "LANG", "LANGUAGE", "TZ", "TMPDIR",
		"LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH", "VIRTUAL_ENV", "PYTHONPATH", "PYTHONHOME",
		"SYSTEMROOT", "TEMP", "TMP", "USERPROFILE", "APPDATA", "LOCALAPPDATA", "PATHEXT", "COMSPEC",
	}
	prefixes := []string{
		"LC_", "XDG_", "SSL_CERT_", "CUDA_", "NVIDIA_", "ROCR_", "HIP_", "OMP_", "OPENBLAS_", "MKL_", "NUMEXPR_", "VECLIB_",
	}
	return slices.Contains(exact, key) || slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
}

// selects reports whether patterns select a name. One that begins with ! takes names away,
// wherever it stands. With none but such patterns, or without any list, all others are selected.
func selects(patterns []string, name string) bool {
	found, only := false, patterns != nil && len(patterns) == 0
	for _, p := range patterns {
		if unwanted, ok := strings.CutPrefix(p, "!"); ok {
			if matches(unwanted, name) {
				return false
			}
			continue
		}
		only = true
		found = found || matches(p, name)
	}
	return found || !only
}

// matches reports whether a name fits a pattern, in which * stands for any text.
func matches(pattern, name string) bool {
	first, rest, open := strings.Cut(pattern, "*")
	if !open {
		return pattern == name
	}
	name, ok := strings.CutPrefix(name, first)
	if !ok {
		return false
	}
	parts := strings.Split(rest, "*")
	last := parts[len(parts)-1]
	for _, part := range parts[:len(parts)-1] {
		if _, name, ok = strings.Cut(name, part); !ok {
			return false
		}
	}
	return strings.HasSuffix(name, last)
}
