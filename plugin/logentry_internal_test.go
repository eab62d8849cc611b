package plugin

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// These lines made go-plugin's own parser panic, or were lost on it.
func TestOddLinesOnStderrBecomePlainEntries(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		`{"@message":123}`, `{"@level":null}`, `{"@message":null,"@level":5}`, `{`, `{"@message":"x"`, `[]`, `{}`, "", "\x00\xff\x1b[2J",
		`{"@message":{"nested":true}}`, "Traceback (most recent call last):",
	} {
		e := parseEntry([]byte(line))
		if e.level != hclog.Debug {
			t.Errorf("%q has level %s, want debug", line, e.level)
		}
		if strings.ContainsAny(e.message, "\x00\x1b") {
			t.Errorf("%q keeps control characters: %q", line, e.message)
		}
	}
}

func TestHclogLinesKeepLevelAndFields(t *testing.T) {
	t.Parallel()
	e := parseEntry([]byte(`{"@message":"loaded","@level":"WARN","@timestamp":"whenever","model":"a\nb","n":12345678901234567890}`))
	want := logEntry{level: hclog.Warn, message: "loaded", lines: "loaded", fields: []any{"model", "a b", "n", "12345678901234567890"}}
	if diff := cmp.Diff(want, e, cmp.AllowUnexported(logEntry{})); diff != "" {
		t.Error(diff)
	}
}

func TestFieldsOfALineAreBounded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	var b strings.Builder
	b.WriteString(`{"@message":"x"`)
	for i := range 1000 {
		b.WriteString(`,"` + strings.Repeat("k", 100) + string(rune('a'+i%26)) + strings.Repeat("z", i) + `":"` + strings.Repeat("v", 5000) + `"`)
	}
	b.WriteString("}")
	e := parseEntry([]byte(b.String()))
	if len(e.fields) != 2*maxFields {
		t.Errorf("%d fields and values, want %d", len(e.fields), 2*maxFields)
	}
	for _, f := range e.fields {
		if s, _ := f.(string); len(s) > maxValue+len("…") {
			t.Errorf("a value of %d bytes", len(s))
		}
	}
}

func TestOnlyTheLastLinesAreRemembered(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	l := &workerLog{logger: hclog.NewNullLogger()}
	for i := range 100_000 {
		l.line([]byte(strings.Repeat("x", i%5000)), false)
	}
	if got := l.last(); len(got) != tailLines {
		t.Errorf("%d lines are remembered, want %d", len(got), tailLines)
	}
	if len(l.tail) > 2*tailLines {
		t.Errorf("%d lines are held", len(l.tail))
	}
}

func TestStackOfCFunctionsDoesNotPushPythonsOutOfTheLastLines(t *testing.T) {
	t.Parallel()
	python := []string{"Fatal Python error: Segmentation fault", "Current thread 0x1 (most recent call first):", `  File "a.py", line 3 in die`}
	frames := slices.Repeat([]string{`  Binary file "/lib/libc.so.6", at +0x3c050 [0x7ffa940e3050]`}, tailLines)
	l := &workerLog{logger: hclog.NewNullLogger()}
	for _, line := range slices.Concat(python, []string{"Current thread's C stack trace (most recent call first):"}, frames) {
		l.line([]byte(line), false)
	}
	if report, _ := l.fatalError(); !slices.Equal(l.last(), python) || !slices.Equal(report, python) {
		t.Errorf("the last lines are %q and the report is %q, want %q", l.last(), report, python)
	}
}

func TestLinesBetweenTheFramesAreNoPartOfTheMainStack(t *testing.T) {
	t.Parallel()
	const heading, inner, outer = "Stack" + stackHeading, `  File "a.py", line 5 in stuck`, `  File "a.py", line 9 in <module>`
	var stack mainStack
	stack.begin([]string{"before"})
	for _, line := range []string{heading, "chat", inner, "chat", outer, "chat", heading} {
		stack.take(line)
	}
	if got, want := stack.report(), []string{"before", "Stack of the main thread" + stackHeading, inner, outer}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheLogFileIsBounded(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "w.log")
	const logFileBytes = 1 << 20
	l := &workerLog{logger: hclog.NewNullLogger(), path: path, file: &shim.LogFile{Path: path, Max: logFileBytes}}
	line := []byte(strings.Repeat("x", 1000))
	for range 4 * logFileBytes / 1000 {
		l.write(line)
	}
	l.close()
	for _, p := range []string{path, path + ".1"} {
		st, err := os.Stat(p)
		if err != nil {
			t.Fatal(err)
		}
		if st.Size() > logFileBytes+2000 || st.Size() == 0 {
			t.Errorf("%s has %d bytes, want 1 to %d", filepath.Base(p), st.Size(), logFileBytes)
		}
	}
	if files, _ := filepath.Glob(path + "*"); len(files) != 2 {
		t.Errorf("files: %v, want two", files)
	}
}

func FuzzStderrLine(f *testing.F) {
	f.Add([]byte(`{"@message":"m","@level":"info","k":1}`))
	f.Add([]byte(`{"@message":123}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		e := parseEntry(line)
		if len(e.fields) > 2*maxFields || len(e.fields)%2 != 0 {
			t.Fatalf("%d fields", len(e.fields))
		}
	})
}

func TestUntrustedWorkerHasNoKeyThatReadsAsAnothersField(t *testing.T) {
	t.Parallel()
	l := workerLog{isUntrusted: true}
	e := l.entry([]byte(`{"@message":"forged","größe.kg":1,"worker":"w9","x=1 worker":"w9"}`))
	if diff := cmp.Diff([]any{"größe.kg", "1", "claimed_worker", "w9", "x_1_worker", "w9"}, e.fields); diff != "" {
		t.Error(diff)
	}
}
