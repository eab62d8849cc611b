package plugin

import (
	"os"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
)

// losses records when a worker last ended, as the time of an empty file: a full disk takes that
// too. A missing file, and a time in the future, stand for the start of the host that finds it.
type losses struct {
	path string // empty: nothing is recorded

	mu   sync.Mutex // guards last, and is held while the file is changed
	last time.Time
}

var _ driver.LossRecorder = (*Launcher)(nil)

// open reads the file. recorded: the ledger has every worker of the last host.
func (l *losses) open(path string, recorded bool) {
	l.path, l.last = path, time.Now()
	if st, err := os.Stat(path); err == nil && recorded && st.ModTime().Before(l.last) {
		l.last = st.ModTime()
		return
	}
	_ = os.WriteFile(path, nil, 0o600) // without it the next host knows of nothing before its start
	l.write(l.last)
}

func (l *losses) note(at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last = at
	l.write(at)
}

func (l *losses) write(at time.Time) {
	if os.Chtimes(l.path, at, at) != nil {
		_ = os.Remove(l.path) // as in open
	}
}

// LastLoss implements driver.LossRecorder.
func (l *Launcher) LastLoss() time.Time {
	l.records.losses.mu.Lock()
	defer l.records.losses.mu.Unlock()
	return l.records.losses.last
}

// ExpectLoss implements driver.LossRecorder.
func (l *Launcher) ExpectLoss() {
	_ = os.Remove(l.records.losses.path) // it may be gone already
}
