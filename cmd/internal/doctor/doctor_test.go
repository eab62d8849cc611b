//go:build unix

package doctor_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/doctor"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/plugin/worker"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// TestMain is also the pools' worker: with the arguments "worker" and the name of a tool's schema.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "worker" {
		serveAsWorker(os.Args[2])
		return
	}
	dir, err := os.MkdirTemp("/tmp", "sp-")
	if err == nil {
		err = os.Setenv("XDG_RUNTIME_DIR", dir)
	}
	if err != nil {
		slog.Error("make a folder for sockets", "error", err)
		os.Exit(1)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	m.Run()
}

func serveAsWorker(kind string) {
	schema, known := map[string]string{
		"typed":   `{"type": "object", "properties": {"a": {"type": "integer"}}}`,
		"untyped": `{"type": "object", "properties": {"a": {"type": "integer"}, "b": {"default": 1, "description": "any"}}}`,
	}[kind]
	if !known {
		os.Exit(3)
	}
	run := func(context.Context, *worker.Call) (any, error) { return 0, nil }
	worker.Main(worker.Adapter{Name: "sums", Tools: []worker.Tool{{Name: "add", InputSchema: schema, Run: run}}})
}

// examine makes a doctor for one pool of workers of a kind.
func examine(t *testing.T, kind string, knobs ...string) doctor.Doctor {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	preflight, err := assembly.Examine(assembly.Config{Adapter: "exec:" + program + " worker " + kind, DataDir: dir, Set: knobs, Environ: []string{}})
	if err != nil {
		t.Fatal(err)
	}
	preflight.Disk.Size, preflight.Disk.Free = 1<<40, 1<<40
	noHardware := func(context.Context) (hardware.Hardware, error) { return hardware.Hardware{}, nil }
	return doctor.Doctor{Preflight: preflight, DataDir: dir, Now: time.Now(), Hardware: noHardware, Progress: io.Discard}
}

// withoutPools makes a doctor that starts no process.
func withoutPools(t *testing.T) doctor.Doctor {
	t.Helper()
	d := examine(t, "typed")
	d.Pools = nil
	return d
}

// findings are those of one run, by their checks.
type findings map[string][]doctor.Finding

func run(t *testing.T, d doctor.Doctor, wrong error) findings {
	t.Helper()
	all := findings{}
	d.Report = func(f doctor.Finding) { all[f.Check] = append(all[f.Check], f) }
	d.Run(t.Context(), wrong)
	return all
}

// want asks for exactly one finding of a check, with a text in it or in its hint.
func (all findings) want(t *testing.T, check string, status doctor.Status, text string) {
	t.Helper()
	if got := all[check]; len(got) != 1 || got[0].Status != status || !strings.Contains(got[0].Found+"\n"+got[0].Hint, text) {
		t.Errorf("want %s: %s with %q, got %q", check, status, text, got)
	}
}

func (all findings) wantNone(t *testing.T, check string) {
	t.Helper()
	if got := all[check]; len(got) > 0 {
		t.Errorf("got %q", got)
	}
}

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestWrongConfigurationIsTheOnlyFindingAndKeepsItsOwnHint(t *testing.T) {
	t.Parallel()
	hinted := errdefs.New(errdefs.InvalidConfig, "no knob pool_sise")
	hinted.Hint = "did you mean pool_size?"
	for wrong, hint := range map[error]string{hinted: hinted.Hint, errors.New("no such file"): "snakepit config check"} {
		all := run(t, doctor.Doctor{}, wrong)
		if all.want(t, "configuration", doctor.Failed, hint); len(all) != 1 {
			t.Errorf("got %q", all)
		}
	}
}

func TestFindingIsAMarkedLineWithItsHintBelow(t *testing.T) {
	t.Parallel()
	for finding, want := range map[doctor.Finding]string{
		{Check: "disk", Status: doctor.OK, Found: "free"}:                                   "✓ disk            free\n",
		{Check: "disk", Status: doctor.Warning, Found: "low"}:                               "! disk            low\n",
		{Check: "adapter", Pool: "ml", Status: doctor.Failed, Found: "broken", Hint: "fix"}: "✗ adapter         ml: broken\n                  fix\n",
	} {
		if got := finding.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
