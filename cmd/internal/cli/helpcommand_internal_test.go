package cli

import (
	"strings"
	"testing"
)

func TestHelpIsFoundWhereItsLookedFor(t *testing.T) {
	t.Parallel()
	for same, lines := range map[string][]string{
		"--help":                {"", "help", "-h"},
		"call --help":           {"help call"},
		"status --help":         {"status help", "help status"},
		"sessions --help":       {"sessions help"},
		"sessions close --help": {"help sessions close"},
		"cluster --help":        {"cluster", "cluster help", "help cluster"},
		"cluster status --help": {"cluster help status", "help cluster status", "cluster status help"},
		"config show --help":    {"config help show"},
		"install-sdk --help":    {"install-sdk help"}, // it would make an environment of that name
		"version":               {"--version", "-v", "-V"},
	} {
		want := runWith(t.Context(), t, &fakeHost{}, nil, strings.Fields(same)...)
		for _, line := range lines {
			o := runWith(t.Context(), t, &fakeHost{}, nil, strings.Fields(line)...)
			if o.code != 0 || o.stdout == "" || o.stdout != want.stdout || o.stderr != "" {
				t.Errorf("%q: exit %d, stdout %q, stderr %q; want what %q prints", line, o.code, o.stdout, o.stderr, same)
			}
		}
	}
}

// A tool, a pool and a worker's log may have any name.
func TestHelpIsANameWhereItCanBeOne(t *testing.T) {
	t.Parallel()
	h := &fakeHost{give: pack(t, 1)}
	if o := runOn(t, h, "call", "help"); o.code != 0 || len(h.calls) != 1 || h.calls[0].Tool != "help" {
		t.Errorf("exit %d, %s, calls %v", o.code, o.stderr, h.calls)
	}
	if o := runOn(t, h, "pools", "help"); o.code != 1 || !strings.Contains(o.stderr, "pool_not_found") {
		t.Errorf("exit %d, %s", o.code, o.stderr)
	}
}
