//go:build unix

package assembly_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// records is a slog.Handler that sends what a worker has written to a channel.
type records chan string

func (records) Enabled(context.Context, slog.Level) bool { return true }
func (r records) WithAttrs([]slog.Attr) slog.Handler     { return r }
func (r records) WithGroup(string) slog.Handler          { return r }

func (r records) Handle(_ context.Context, record slog.Record) error {
	if strings.Contains(record.Message, "hello from") {
		select {
		case r <- record.Level.String() + " " + record.Message:
		default:
		}
	}
	return nil
}

func TestProgramsSlogGetsWhatWorkersLog(t *testing.T) {
	t.Parallel()
	cfg := config(t)
	cfg.Adapter, cfg.Workers, cfg.Slog = write(t, `
import logging
from snakepit import tool

@tool
def greet() -> None:
    logging.getLogger("a").warning("hello from %s", "Python")
`), 1, slog.New(make(records, 1))
	got, ok := cfg.Slog.Handler().(records)
	if !ok {
		t.Fatal("the handler isn't the test's")
	}
	sp := start(t, cfg)
	if err := sp.Call(t.Context(), "greet", nil, nil); err != nil {
		t.Fatal(err)
	}
	if line := <-got; !strings.HasPrefix(line, "WARN ") || !strings.Contains(line, "hello from Python") {
		t.Errorf("logged %q", line)
	}
}

func TestTwoLoggersAreOneTooMany(t *testing.T) {
	t.Parallel()
	cfg := config(t)
	cfg.Slog, cfg.Logger = slog.Default(), hclog.Default()
	if _, err := assembly.Start(t.Context(), cfg); errdefs.ReasonOf(err) != errdefs.InvalidConfig {
		t.Errorf("error %v", err)
	}
}
