package config

import (
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/container"
	"github.com/snakepit-go/snakepit/internal/names"
)

const envPrefix = "SNAKEPIT_"

// Lookup returns a function that finds a variable among KEY=value pairs.
func Lookup(environ []string) func(string) (string, bool) {
	all := make(map[string]string, len(environ))
	for _, pair := range environ {
		if name, value, ok := strings.Cut(pair, "="); ok {
			all[name] = value // of several pairs with one name, the last pair counts
		}
	}
	return func(name string) (string, bool) {
		value, ok := all[name]
		return value, ok
	}
}

// readEnviron reads SNAKEPIT_POOL_SIZE=4 and the like. An empty variable sets nothing.
func (r *reader) readEnviron() {
	environ := slices.Clone(r.src.Environ)
	slices.Sort(environ)
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		knob, ok := strings.CutPrefix(name, envPrefix)
		if !ok || value == "" || isForeign(name) || container.IsServiceLink(environ, name) {
			continue
		}
		at := Origin{Kind: FromEnviron, Name: name}
		if _, known := r.table.named[strings.ToLower(knob)]; !known || knob != strings.ToUpper(knob) {
			r.fault(at, "", "%s", upper(r.table.unknown(strings.ToLower(knob))))
			continue
		}
		r.readText(strings.ToLower(knob), value, "", at)
	}
}

// upper writes a suggestion as the name of a variable.
func upper(text string) string {
	before, name, ok := strings.Cut(text, "did you mean ")
	if !ok {
		return text
	}
	return before + "did you mean " + envPrefix + strings.ToUpper(name)
}

// isForeign reports whether a variable begins with SNAKEPIT_ but isn't a knob. Such variables are those that
// name a client's host, file or token, those that the host sets for its workers and its successor, those of
// tests and of snakepit_bridge, and those that Kubernetes sets for a service called snakepit.
func isForeign(name string) bool {
	switch name {
	case envPrefix + "CONFIG", envPrefix + "HOST", envPrefix + "TOKEN", envPrefix + "HANDED_OVER", envPrefix + "BUNDLE_DIR":
		return true
	}
	for _, prefix := range []string{"TEST_", "SERVICE_", "PORT", "SHIM_"} {
		if strings.HasPrefix(name, envPrefix+prefix) {
			return true
		}
	}
	return IsReserved(name) || names.IsBridgeVariable(name)
}
