package plugin

import (
	"os"
	"sync"
	"time"
)

// losses records when a worker last ended. It uses the modification time of an empty file, because that
// can be set even on a full disk. If the file is missing or its time is in the future, a host takes its
// own start instead.
type losses struct {
	path string // if it's empty, nothing is recorded

	mu   sync.Mutex // guards last, and is held while the file is changed
	last time.Time
}

// open reads the file. The parameter recorded says that the ledger has every worker of the last host;
// otherwise the file's time isn't trusted.
func (l *losses) open(path string, recorded bool) {
	l.path = path
	l.last = time.Now()
	st, err := os.Stat(path)
	if err == nil && recorded && st.ModTime().Before(l.last) {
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
		_ = os.Remove(l.path) // without the file, the next host takes its own start
	}
}

// LastLoss implements driver.Launcher.
func (l *Launcher) LastLoss() time.Time {
	l.records.losses.mu.Lock()
	defer l.records.losses.mu.Unlock()
	return l.records.losses.last
}

// ExpectLoss implements driver.Launcher.
func (l *Launcher) ExpectLoss() {
	_ = os.Remove(l.records.losses.path) // it may be gone already
}
