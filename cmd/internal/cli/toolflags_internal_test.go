package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func flagTools() []snakepit.Tool {
	return []snakepit.Tool{{
		Name: "f", Pool: "default",
		InputSchema: `{"type":"object","properties":{"a":{"type":"integer"},"top_k":{"type":"integer"},"fast":{"type":"boolean"},"timeout":{"type":"integer"}},"additionalProperties":false}`,
	}}
}

func TestArgumentsOfAToolAreFlagsToo(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line []string
		want backend.Invocation
	}{
		{[]string{"--a", "1", "--top-k=2", "--fast"}, backend.Invocation{Args: map[string]any{"a": int64(1), "top_k": int64(2), "fast": true}}},
		{[]string{"--a", "-1", "--timeout", "5", "--no-fast"}, backend.Invocation{Timeout: 5 * time.Second, Args: map[string]any{"a": int64(-1), "fast": false}}},
		{[]string{"a=-1", "--", "top_k=2"}, backend.Invocation{Args: map[string]any{"a": int64(-1), "top_k": int64(2)}}},
		{[]string{`{"a": 1, "fast": null}`, "--top-k", "2"}, backend.Invocation{Args: map[string]any{"a": int64(1), "fast": nil, "top_k": int64(2)}}},
		{[]string{"--pool", "default", "timeout=7"}, backend.Invocation{Pool: "default", Args: map[string]any{"timeout": int64(7)}}},
	} {
		h := &fakeHost{tools: flagTools(), give: pack(t, 1)}
		o := runWith(t.Context(), t, h, nil, append([]string{"--host", "/s", "call", "f"}, c.line...)...)
		if o.code != 0 || len(h.calls) != 1 {
			t.Errorf("%q: exit %d, %s", c.line, o.code, o.stderr)
			continue
		}
		c.want.Tool = "f"
		if diff := cmp.Diff(c.want, h.calls[0]); diff != "" {
			t.Errorf("%q (-want +got):\n%s", c.line, diff)
		}
	}
}

func TestWrongFlagsOfCallsAreUsageErrors(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"call f --timeot 5":          "did you mean --timeout?",
		"call --timeot 5 f":          "did you mean --timeout?",
		"call --nosuch f":            "unknown flag: --nosuch (the tool's arguments come after its name)",
		"call f --tpo-k 5":           "did you mean --top-k?",
		"call f --nosuch":            "--nosuch",
		"call f --json {} {}":        "use one of them",
		"call f -- --a=1 --a":        `"--a" isn't name=value`,
		"call f 5":                   `argument "5" isn't name=value; ` + "`snakepit tools`",
		"call f --a 1 a=2":           "given twice",
		"call nosuch --timeot=5 a=1": "did you mean --timeout?",
	} {
		h := &fakeHost{tools: flagTools()}
		o := runWith(t.Context(), t, h, nil, append([]string{"--host", "/s"}, strings.Fields(line)...)...)
		if o.code != 2 || !strings.Contains(o.stderr, want) || len(h.calls) != 0 {
			t.Errorf("%s: exit %d, %s; want %q", line, o.code, o.stderr, want)
		}
	}
}

func TestFlagOfTheCommandThatHidesAnArgumentIsNamed(t *testing.T) {
	t.Parallel()
	e := errdefs.New(errdefs.InvalidArguments, "missing argument 'timeout'")
	o := runOn(t, &fakeHost{tools: flagTools(), err: e}, "call", "f", "--timeout", "5")
	if o.code != 1 || !strings.Contains(o.stderr, "the tool's argument is written timeout=VALUE") {
		t.Errorf("exit %d, %s", o.code, o.stderr)
	}
	o = runOn(t, &fakeHost{tools: flagTools(), err: e}, "call", "f", "--timeout", "5", "timeout=3")
	if strings.Contains(o.stderr, "VALUE") {
		t.Errorf("the argument was given: %s", o.stderr)
	}
}

func TestFlagsOfTheToolAreCompleted(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"call f --to":               "--top-k\tinteger\n",
		"call f --fast --a 1 --tim": "--timeout\t", // the command's own
		"call f --fast --a 1 to":    "top_k=\tinteger\n",
		"call --tim":                "--timeout\t",
	} {
		o := runOnCompletion(t, &fakeHost{tools: flagTools()}, strings.Fields(line)...)
		if !strings.Contains(o.stdout, want) {
			t.Errorf("%s: %q, want %q", line, o.stdout, want)
		}
	}
}

// runOnCompletion completes a line's last word on a running host.
func runOnCompletion(t *testing.T, h *fakeHost, words ...string) outcome {
	t.Helper()
	last := len(words) - 1
	line := append([]string{"__complete", words[0], "--host", "/fake.sock"}, words[1:last]...)
	return runWith(t.Context(), t, h, nil, append(line, words[last])...)
}
