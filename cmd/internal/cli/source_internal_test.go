package cli

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend/backendtest"
)

func TestFilesAreStartedByTheirNameAlone(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ line, adapter, file string }{
		{"call x.py f a=1", "x.py", ""},
		{"call x.py:Class f", "x.py:Class", ""},
		{"call x.py f --adapter x.py", "x.py", ""},
		{"call ./x f", "./x", ""},
		{"call pkg.module:Class f", "pkg.module:Class", ""},
		{"call exec:./worker f", "exec:./worker", ""},
		{"tools x.py:Class", "x.py:Class", ""},
		{"tools x.py f", "x.py", ""},
		{"tools f --adapter x.py", "x.py", ""},
		{"tools x.py --adapter x.py", "x.py", ""},
		{"serve x.py", "x.py", ""},
		{"serve pkg.module", "pkg.module", ""},
		{"serve exec:a.json", "exec:a.json", ""},
	} {
		h := &fakeHost{tools: []snakepit.Tool{{Name: "f"}}, give: pack(t, 1), endsWell: true, status: backendtest.Status()}
		o := runWith(t.Context(), t, h, nil, strings.Fields(c.line)...)
		if len(o.launched) != 1 || o.launched[0].Adapter != c.adapter || o.launched[0].File != c.file {
			t.Errorf("%s: launched %+v, %s", c.line, o.launched, o.stderr)
		}
	}
}

func TestConfigurationsAreReadByTheirNameAlone(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"call /nosuch/x.yaml f", "serve /nosuch/x.yml", "tools /nosuch/x.json"} {
		o := runWith(t.Context(), t, &fakeHost{}, nil, strings.Fields(line)...)
		if o.code != 2 || !strings.Contains(o.stderr, "configuration "+strings.Fields(line)[1]) {
			t.Errorf("%s: exit %d, %s", line, o.code, o.stderr)
		}
	}
}

// Tools of other languages may be called a.py.
func TestAToolWhoseNameLooksLikeAFileIsStillCalled(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"call x.py", "call x.py a=1", "call x.py --a 1", `call x.json {"a":1}`, "tools x.py"} {
		h := &fakeHost{tools: []snakepit.Tool{{Name: "x.py"}}, give: pack(t, 1)}
		o := runOn(t, h, strings.Fields(line)...)
		if o.code != 0 || len(o.launched) != 0 || strings.HasPrefix(line, "call") && len(h.calls) != 1 {
			t.Errorf("%s: exit %d, %s, launched %v", line, o.code, o.stderr, o.launched)
		}
	}
}

func TestWhatToStartIsSaidOnce(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"x.py":                       "snakepit serve x.py",
		"x.py f a=1":                 "snakepit call x.py TOOL",
		"serve x.py y.py":            "unexpected argument",
		"serve x.py --adapter y.py":  "x.py and --adapter y.py",
		"serve x.yaml -c y.yaml":     "x.yaml and --config y.yaml",
		"call x.py f --adapter y.py": "x.py and --adapter y.py",
		"call ./x.py":                "say which tool to call",
		"call ./x.py --a 1":          "say which tool to call",
		"call x.py f --host /s":      "--host names a running host",
		"serve":                      "snakepit serve tools.py",
	} {
		o := runWith(t.Context(), t, &fakeHost{}, nil, strings.Fields(line)...)
		if o.code != 2 || !strings.Contains(o.stderr, want) || len(o.launched) != 0 {
			t.Errorf("%s: exit %d, %s; want %q", line, o.code, o.stderr, want)
		}
	}
	o := runWith(t.Context(), t, &fakeHost{}, nil, "call", "x.py")
	if o.code != 1 || !strings.Contains(o.stderr, "snakepit call x.py TOOL") {
		t.Errorf("exit %d, %s", o.code, o.stderr)
	}
}
