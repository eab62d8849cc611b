package logging_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/logging"
)

// record returns what a program's slog handler writes when log is called.
func record(t *testing.T, log func(l hclog.Logger)) (records []map[string]any) {
	t.Helper()
	var out bytes.Buffer
	log(logging.FromSlog(slog.New(slog.NewJSONHandler(&out, &slog.HandlerOptions{Level: logging.LevelTrace, AddSource: true}))))
	for line := range strings.Lines(out.String()) {
		r := map[string]any{}
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		delete(r, "time")
		source, _ := r["source"].(map[string]any)
		file, _ := source["file"].(string)
		r["source"] = filepath.Base(file)
		records = append(records, r)
	}
	return records
}

func TestLevelsNamesAndAttributesAreKept(t *testing.T) {
	t.Parallel()
	got := record(t, func(l hclog.Logger) {
		l.Trace("a")
		l = l.Named("host").With("pool", "ml").Named("rpc")
		l.Debug("b", "n", 1, "bits", hclog.Binary(5), "hex", hclog.Hex(255), "text", hclog.Fmt("%d%%", 3), "quoted", hclog.Quote("x"))
		l.Info("c", "error", errors.New("no"), "left over")
		l.Warn("d", 7, "seven")
		l.ResetNamed("").Log(hclog.Error, "e")
	})
	want := []map[string]any{
		{"level": "DEBUG-4", "msg": "a"},
		{"level": "DEBUG", "msg": "b", "pool": "ml", "logger": "host.rpc", "n": 1.0, "bits": "0b101", "hex": "0xff", "text": "3%", "quoted": `"x"`},
		{"level": "INFO", "msg": "c", "pool": "ml", "logger": "host.rpc", "error": "no", "EXTRA_VALUE_AT_END": "left over"},
		{"level": "WARN", "msg": "d", "pool": "ml", "logger": "host.rpc", "7": "seven"},
		{"level": "ERROR", "msg": "e", "pool": "ml"},
	}
	for _, r := range want {
		r["source"] = "slog_test.go"
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestLinesOfStandardLoggersKeepTheirLevel(t *testing.T) {
	t.Parallel()
	got := record(t, func(l hclog.Logger) {
		l.With("part", "raft").StandardLogger(&hclog.StandardLoggerOptions{InferLevels: true}).Print("[WARN] slow")
	})
	want := []map[string]any{{"level": "WARN", "msg": "slow", "part": "raft", "source": "slog_test.go"}}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestHandlersLevelCountsAtEachRecord(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	var level slog.LevelVar
	l := logging.FromSlog(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: &level})))
	sub := l.Named("sub")
	if l.Debug("early"); out.Len() > 0 || l.GetLevel() != hclog.Info || sub.IsDebug() {
		t.Errorf("at level info: %s, %q", l.GetLevel(), &out)
	}
	level.Set(slog.LevelDebug)
	if sub.Debug("late"); !strings.Contains(out.String(), "late") || l.GetLevel() != hclog.Debug {
		t.Errorf("at level debug: %s, %q", l.GetLevel(), &out)
	}
	l.SetLevel(hclog.Error)
	if sub.IsWarn() || !sub.IsError() {
		t.Error("SetLevel has no effect on a logger of the same root")
	}
	if logging.FromSlog(nil) != nil {
		t.Error("no slog.Logger is a logger")
	}
}
