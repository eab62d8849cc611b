package cluster

import (
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster/internal/leader"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

const (
	tokenAgesFile = "tokens.json"
	// observeTokensEvery is how soon each node notes a new token.
	observeTokensEvery = time.Second
	// saveTokensEvery is how much of the tokens' age a restart may lose.
	saveTokensEvery = 10 * time.Minute
)

// tokenAges knows how old each join token is. The registry has no clock, so each node measures a
// token's age by its own clock, from when it first sees the token. So a token's day goes on when
// another node leads. The ages are also in a file: otherwise a restart would begin the day anew. The
// time while no host runs doesn't count.
type tokenAges struct {
	path  string // of the file; empty: none
	clock Clock
	log   hclog.Logger

	mu      sync.Mutex               // guards the fields below
	born    map[uint64]time.Duration // by a token's epoch: the instant when it was new, which may be before the clock's beginning
	changed bool                     // since the file was written
}

func newTokenAges(path string, clock Clock, log hclog.Logger) *tokenAges {
	a := &tokenAges{path: path, clock: clock, log: log, born: map[uint64]time.Duration{}}
	var ages map[uint64]time.Duration
	content, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(content, &ages) != nil {
		return a // the tokens' day begins anew
	}
	now := clock.Now()
	for added, age := range ages {
		a.born[added] = now - min(max(age, 0), leader.TokenLife)
	}
	return a
}

// tokenAgesPath is the path of the file; empty for a node in memory.
func (n *Node) tokenAgesPath() string {
	if n.cfg.Dir == "" {
		return ""
	}
	return filepath.Join(n.cfg.Dir, tokenAgesFile)
}

// of returns the age of the token that was added at an epoch. A token that wasn't seen before is new.
func (a *tokenAges) of(added uint64) time.Duration {
	now := a.clock.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	born, known := a.born[added]
	if !known {
		born = now
		a.born[added] = born
		a.changed = true
	}
	return now - born
}

// run notes new tokens, forgets those that are gone, and writes the file, from when the
// registry has caught up until the node ends.
func (a *tokenAges) run(ready, ending <-chan struct{}, tokens func() []*fsm.Token) {
	select {
	case <-ready:
	case <-ending:
		return
	}
	every := time.NewTicker(observeTokensEvery)
	defer every.Stop()
	saved := a.clock.Now()
	for {
		a.observe(tokens())
		now := a.clock.Now()
		due := now-saved >= saveTokensEvery
		if a.isChanged() || (due && len(tokens()) > 0) {
			a.save()
			saved = now
		}
		select {
		case <-every.C:
		case <-ending:
			return
		}
	}
}

// observe notes the tokens that there are, and forgets all others.
func (a *tokenAges) observe(tokens []*fsm.Token) {
	there := make(map[uint64]bool, len(tokens))
	for _, t := range tokens {
		there[t.Added] = true
		a.of(t.Added)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for added := range a.born {
		if !there[added] {
			delete(a.born, added)
			a.changed = true
		}
	}
}

func (a *tokenAges) isChanged() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.changed
}

// save writes the file.
func (a *tokenAges) save() {
	if a.path == "" {
		return
	}
	now := a.clock.Now()
	ages := map[uint64]time.Duration{}
	a.mu.Lock()
	for added, born := range a.born {
		ages[added] = now - born
	}
	a.changed = false
	a.mu.Unlock()
	content, err := json.Marshal(ages)
	if err == nil {
		err = files.Replace(a.path, content, files.Options{Temp: a.path + ".next", Sync: files.SyncNothing})
	}
	if err != nil {
		a.log.Warn("the age of the join tokens isn't saved: after a restart their day begins anew", "error", err)
	}
}

// tokenLeft is how much longer the token may be used that was added at an epoch.
func (n *Node) tokenLeft(added uint64) time.Duration {
	if n.tokenAges == nil {
		return 0
	}
	return max(leader.TokenLife-n.tokenAges.of(added), 0)
}
