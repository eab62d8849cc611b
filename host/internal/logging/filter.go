package logging

import (
	"cmp"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/logcategory"
)

// Filter returns a logger that writes to the logger to, under the policy. Errors are written
// whatever their category is.
func (p *Policy) Filter(to hclog.Logger) hclog.Logger { return &filter{to, p, "host"} }

type filter struct {
	hclog.Logger

	policy   *Policy
	category string
}

func (f *filter) Log(level hclog.Level, message string, pairs ...any) {
	_, hasSinks := f.Logger.(hclog.InterceptLogger) // sinks have levels of their own
	if !hasSinks && level < f.GetLevel() {
		return
	}
	if level >= hclog.Error || f.policy.shows(f.category) {
		f.write(level, f.policy.Redact(message), f.policy.redactPairs(pairs))
	}
}

// write calls the level's own method, which a program's logger may have replaced.
func (f *filter) write(level hclog.Level, message string, pairs []any) {
	switch level {
	case hclog.Trace:
		f.Logger.Trace(message, pairs...)
	case hclog.Debug:
		f.Logger.Debug(message, pairs...)
	case hclog.Info:
		f.Logger.Info(message, pairs...)
	case hclog.Warn:
		f.Logger.Warn(message, pairs...)
	case hclog.Error:
		f.Logger.Error(message, pairs...)
	case hclog.NoLevel, hclog.Off:
		f.Logger.Log(level, message, pairs...)
	}
}

func (f *filter) Trace(message string, pairs ...any) { f.Log(hclog.Trace, message, pairs...) }
func (f *filter) Debug(message string, pairs ...any) { f.Log(hclog.Debug, message, pairs...) }
func (f *filter) Info(message string, pairs ...any)  { f.Log(hclog.Info, message, pairs...) }
func (f *filter) Warn(message string, pairs ...any)  { f.Log(hclog.Warn, message, pairs...) }
func (f *filter) Error(message string, pairs ...any) { f.Log(hclog.Error, message, pairs...) }

func (f *filter) With(pairs ...any) hclog.Logger {
	category := f.category
	if category == "host" && len(pairs) > 0 && pairs[0] == "pool" { // a pool's logger has no name
		category = "pool"
	}
	return &filter{f.Logger.With(f.policy.redactPairs(pairs)...), f.policy, category}
}

func (f *filter) Named(name string) hclog.Logger {
	return &filter{f.Logger.Named(name), f.policy, cmp.Or(logcategory.Of(name), f.category)}
}

func (f *filter) ResetNamed(name string) hclog.Logger {
	return &filter{f.Logger.ResetNamed(name), f.policy, f.category}
}
