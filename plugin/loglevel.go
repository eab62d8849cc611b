package plugin

import (
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"
)

// logLevelVariable tells a worker from its start what the host's log shows, so that it needn't
// make lines that nobody sees.
const logLevelVariable = "SNAKEPIT_WORKER_LOG_LEVEL"

// logLevel gives the level that the host's log shows, and announces changes of that level.
type logLevel struct {
	logger hclog.Logger

	mu      sync.Mutex // guards changed
	changed chan struct{}
}

func newLogLevel(logger hclog.Logger) *logLevel {
	return &logLevel{logger: logger, changed: make(chan struct{})}
}

// now returns the level, and a channel that is closed when the level changes.
func (l *logLevel) now() (level string, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.logger.GetLevel().String(), l.changed
}

func (l *logLevel) announce() {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.changed)
	l.changed = make(chan struct{})
}

// LogLevelChanged tells the workers that Config.Logger has another level. It doesn't block.
func (l *Launcher) LogLevelChanged() { l.logLevel.announce() }

// followLogLevel tells the worker what the host's log shows, at first and after each change. The
// first message is needed because a reattached worker has the level of an earlier host.
func (w *worker) followLogLevel(ctx context.Context) {
	for {
		level, changed := w.logLevel.now()
		w.lane.ShowLog(level)
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
