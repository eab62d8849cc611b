package logging

import (
	"context"
	"io"
	"log" //nolint:depguard // hclog.Logger has it in its methods
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
)

// LevelTrace is hclog's level Trace in slog. It's below slog.LevelDebug.
const LevelTrace = slog.LevelDebug - 4

// nameKey is the attribute that has the name of a part of Snakepit, such as "rpc".
const nameKey = "logger"

// FromSlog returns a logger that writes to l, for every field that takes an hclog.Logger. It
// keeps levels, attributes, and the line of code that logs. l's handler decides which levels
// are written, at the time of each record. The result is nil if l is, which means no log.
func FromSlog(l *slog.Logger) hclog.Logger {
	if l == nil {
		return nil
	}
	return &slogLogger{handler: l.Handler(), least: new(atomic.Int32)}
}

// slogLogger is an hclog.Logger that writes to a slog.Handler.
type slogLogger struct {
	handler slog.Handler // it has the implied attributes
	implied []any        // the same as hclog's arguments
	name    string
	least   *atomic.Int32 // the hclog.Level of SetLevel, shared with derived loggers; NoLevel: the handler decides alone
}

var _ hclog.Logger = (*slogLogger)(nil)

func (l *slogLogger) Log(level hclog.Level, msg string, args ...any) { l.write(level, msg, args) }
func (l *slogLogger) Trace(msg string, args ...any)                  { l.write(hclog.Trace, msg, args) }
func (l *slogLogger) Debug(msg string, args ...any)                  { l.write(hclog.Debug, msg, args) }
func (l *slogLogger) Info(msg string, args ...any)                   { l.write(hclog.Info, msg, args) }
func (l *slogLogger) Warn(msg string, args ...any)                   { l.write(hclog.Warn, msg, args) }
func (l *slogLogger) Error(msg string, args ...any)                  { l.write(hclog.Error, msg, args) }

func (l *slogLogger) IsTrace() bool { return l.enabled(hclog.Trace) }
func (l *slogLogger) IsDebug() bool { return l.enabled(hclog.Debug) }
func (l *slogLogger) IsInfo() bool  { return l.enabled(hclog.Info) }
func (l *slogLogger) IsWarn() bool  { return l.enabled(hclog.Warn) }
func (l *slogLogger) IsError() bool { return l.enabled(hclog.Error) }

func (l *slogLogger) enabled(level hclog.Level) bool {
	if level == hclog.Off || level < hclog.Level(l.least.Load()) {
		return false
	}
	return l.handler.Enabled(context.Background(), slogLevel(level))
}

// write must be called by an exported method directly, because caller skips a fixed number of frames.
func (l *slogLogger) write(level hclog.Level, msg string, args []any) {
	if !l.enabled(level) {
		return
	}
	r := slog.NewRecord(time.Now(), slogLevel(level), msg, caller())
	if l.name != "" {
		r.AddAttrs(slog.String(nameKey, l.name))
	}
	r.AddAttrs(attributes(args)...)
	_ = l.handler.Handle(context.Background(), r) // there is nowhere to report it, as in slog itself
}

// caller returns the line that logs, which is the first frame outside of this file, hclog and log.
func caller() uintptr {
	var pcs [8]uintptr
	n := runtime.Callers(4, pcs[:]) // skips Callers, caller, write and the exported method
	for _, pc := range pcs[:n] {
		f, _ := runtime.CallersFrames([]uintptr{pc}).Next()
		if !strings.HasPrefix(f.Function, "github.com/hashicorp/go-hclog.") && !strings.HasPrefix(f.Function, "log.") {
			return pc
		}
	}
	return 0
}

func slogLevel(level hclog.Level) slog.Level {
	switch level {
	case hclog.Trace:
		return LevelTrace
	case hclog.Debug:
		return slog.LevelDebug
	case hclog.Warn:
		return slog.LevelWarn
	case hclog.Error:
		return slog.LevelError
	case hclog.NoLevel, hclog.Info, hclog.Off:
	}
	return slog.LevelInfo
}

func (l *slogLogger) ImpliedArgs() []any { return l.implied }

func (l *slogLogger) With(args ...any) hclog.Logger {
	sub := *l
	sub.handler = l.handler.WithAttrs(attributes(args))
	sub.implied = append(slices.Clone(l.implied), args...)
	return &sub
}

func (l *slogLogger) Name() string { return l.name }

func (l *slogLogger) Named(name string) hclog.Logger {
	if l.name != "" {
		name = l.name + "." + name
	}
	return l.ResetNamed(name)
}

func (l *slogLogger) ResetNamed(name string) hclog.Logger {
	sub := *l
	sub.name = name
	return &sub
}

// SetLevel makes the logger drop what is below level, even if the handler would write it. That holds
// for all loggers that stem from the same call of FromSlog.
func (l *slogLogger) SetLevel(level hclog.Level) { l.least.Store(int32(level)) }

// GetLevel is the lowest level that is written.
func (l *slogLogger) GetLevel() hclog.Level {
	for _, level := range []hclog.Level{hclog.Trace, hclog.Debug, hclog.Info, hclog.Warn, hclog.Error} {
		if l.enabled(level) {
			return level
		}
	}
	return hclog.Off
}

func (l *slogLogger) StandardLogger(opts *hclog.StandardLoggerOptions) *log.Logger {
	return log.New(l.StandardWriter(opts), "", 0)
}

// StandardWriter uses hclog's writer, which finds levels in lines like "[WARN] text".
func (l *slogLogger) StandardWriter(opts *hclog.StandardLoggerOptions) io.Writer {
	if opts == nil {
		opts = &hclog.StandardLoggerOptions{}
	}
	lines := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	lines.RegisterSink(sink{l})
	return lines.StandardWriter(opts)
}

// sink passes lines on to a logger.
type sink struct{ to *slogLogger }

// Accept implements hclog.SinkAdapter.
func (s sink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	s.to.write(level, msg, args)
}
