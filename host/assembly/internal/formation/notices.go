package formation

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	repeatAfter = time.Minute
	maxNotices  = 64 // different lines within repeatAfter
)

// notices is a log for states that are found again and again.
type notices struct {
	hclog.Logger

	mu   sync.Mutex // guards said
	said map[string]time.Time
}

func newNotices(log hclog.Logger) *notices {
	return &notices{Logger: log, said: map[string]time.Time{}}
}

// tell logs a text as an error, which is the level that is on by default, unless it has done so lately.
func (n *notices) tell(text string, args ...any) {
	if n.isNews(text) {
		n.Error(text, args...)
	}
}

func (n *notices) isNews(text string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.said, func(_ string, at time.Time) bool { return time.Since(at) > repeatAfter })
	if _, known := n.said[text]; known || len(n.said) >= maxNotices {
		return false
	}
	n.said[text] = time.Now()
	return true
}
