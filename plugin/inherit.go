package plugin

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/container"
	"github.com/snakepit-go/snakepit/internal/names"
)

// minSecret is the shortest secret that inherit searches variables for. A shorter secret is likely to
// be part of harmless values.
const minSecret = 8

// inherit returns the variables of the host's environment that a worker gets. These are the variables
// that patterns select and the variables that a worker needs, except for the host's own. A variable
// that holds the host's secret is the host's own, whatever its name.
func inherit(host, patterns []string, secret string) []string {
	var env []string
	for _, kv := range host {
		key, value, ok := strings.Cut(kv, "=")
		holdsSecret := len(secret) >= minSecret && strings.Contains(value, secret)
		if !ok || key == "" || (isHostsOwn(key) && !container.IsServiceLink(host, key)) || holdsSecret {
			continue
		}
		if isNeeded(key) || selects(patterns, key) {
			env = append(env, key+"="+absoluteHostPath(key, value))
		}
	}
	return env
}

// forSandbox keeps only the variables without which Python may not start, those of the locale, and those
// that the operator has named. The pattern * and patterns that exclude name nothing: they may be meant
// for the other pools.
func forSandbox(inherited, patterns []string) []string {
	kept := []string{"PATH", "LD_LIBRARY_PATH", "PYTHONHOME", "LANG", "LANGUAGE", "LC_*", "TZ"}
	for _, p := range patterns {
		if strings.Trim(p, "*") != "" && !strings.HasPrefix(p, "!") {
			kept = append(kept, p)
		}
	}
	return slices.DeleteFunc(inherited, func(kv string) bool {
		key, _, _ := strings.Cut(kv, "=")
		return !selects(kept, key)
	})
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
		"PYTHONEXECUTABLE", "PYTHONPLATLIBDIR", "__PYVENV_LAUNCHER__": // they fit one interpreter, and keep others from starting
		return true
	}
	for _, service := range []string{"SNAKEPIT_SERVICE_", "SNAKEPIT_PORT"} { // Kubernetes sets these for a service called snakepit
		if strings.HasPrefix(key, service) {
			return false
		}
	}
	if strings.HasPrefix(key, "SNAKEPIT_") {
		return !names.IsBridgeVariable(key)
	}
	return strings.HasPrefix(key, "PLUGIN_")
}

// absoluteHostPath makes the value absolute if the variable is a path by which a tool finds its host,
// so that it doesn't depend on the working directory. Other values stay as they are.
func absoluteHostPath(key, value string) string {
	isHostPath := key == "SNAKEPIT_CONFIG" || key == "SNAKEPIT_DATA_DIR"
	if !isHostPath || value == "" || strings.HasPrefix(value, "~") {
		return value
	}
	if path, err := filepath.Abs(value); err == nil {
		return path
	}
	return value
}

// isNeeded reports whether a worker gets a variable whatever the patterns say. Without such a variable
// the worker may not start, or may not find its user's files, locale or GPUs.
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

// selects reports whether patterns select a name. A pattern that begins with ! excludes names, wherever
// it stands in the list. If the list has only such patterns, or is nil, every other name is selected.
// An empty list that isn't nil selects nothing.
func selects(patterns []string, name string) bool {
	found := false
	onlyListed := patterns != nil && len(patterns) == 0
	for _, p := range patterns {
		if unwanted, ok := strings.CutPrefix(p, "!"); ok {
			if matches(unwanted, name) {
				return false
			}
			continue
		}
		onlyListed = true
		found = found || matches(p, name)
	}
	return found || !onlyListed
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
		_, name, ok = strings.Cut(name, part)
		if !ok {
			return false
		}
	}
	return strings.HasSuffix(name, last)
}
