package output

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestJSONKeepsItsValueAndDrivesNoTerminal(t *testing.T) {
	t.Parallel()
	const name = "a\u009b2J\u202eb\x7f\u2028 Grün\ttab"
	for what, write := range map[string]func(*strings.Builder) error{
		"document": func(b *strings.Builder) error { return JSON(b, map[string]string{"name": name}) },
		"line":     func(b *strings.Builder) error { return JSONLine(b, map[string]string{"name": name}) },
	} {
		var b strings.Builder
		if err := write(&b); err != nil {
			t.Fatal(err)
		}
		var back struct{ Name string }
		if err := json.Unmarshal([]byte(b.String()), &back); err != nil || back.Name != name {
			t.Errorf("%s: %q, %v", what, back.Name, err)
		}
		if b.String() != Clean(b.String()) {
			t.Errorf("%s: %q drives a terminal", what, b.String())
		}
	}
}

func TestLogEntriesDriveNoTerminal(t *testing.T) {
	t.Parallel()
	for entry, want := range map[string]string{
		"an error\n": "an error\n", "x\x1b[2J\u202e\xff\n": "x\uFFFD[2J\uFFFD\uFFFD\n", "{\"a\":\"\u009b\"}\n": "{\"a\":\"\\u009b\"}\n",
	} {
		var b strings.Builder
		if n, err := (LogWriter{&b}).Write([]byte(entry)); n != len(entry) || err != nil || b.String() != want {
			t.Errorf("%q: %q, %d, %v; want %q", entry, b.String(), n, err, want)
		}
	}
}

func TestAPipeMayEndInATerminalAndAFileDoesNot(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = r.Close(), w.Close() }()
	f, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if !MayReachTerminal(w) || MayReachTerminal(f) {
		t.Errorf("pipe %t, file %t; want true and false", MayReachTerminal(w), MayReachTerminal(f))
	}
}
