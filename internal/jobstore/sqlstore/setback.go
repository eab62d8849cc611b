package sqlstore

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"github.com/snakepit-go/snakepit/internal/files"
)

const (
	// selectCommits gives each node's count of its transactions, as JSON.
	selectCommits = "(SELECT coalesce(json_object_agg(node, count), '{}')::text FROM snakepit.commits)"
	countCommit   = "WITH counted AS (INSERT INTO snakepit.commits AS c VALUES (?, 1) ON CONFLICT (node) DO UPDATE SET count = c.count + 1) "
	sightFile     = "commits.json"
)

// sight is what a node has seen of PostgreSQL. Only a node itself raises its count, so no later commit of another node hides
// a lost one.
type sight struct {
	Owner   string           `json:"owner"`
	At      int64            `json:"at"`
	Commits map[string]int64 `json:"commits"` // by node
}

// witness keeps the latest sight in the data directory, to notice a database that has lost commits.
type witness struct {
	path string

	mu        sync.Mutex // guards all below
	last      sight
	isUnsaved bool
}

// load takes a missing or damaged file, and one from before a restore of the registry, for no sight.
func (w *witness) load(folder, owner string) {
	w.path = filepath.Join(folder, sightFile)
	data, _ := os.ReadFile(w.path)
	if !unseal(data, nil, &w.last) || w.last.Owner != owner {
		w.last = sight{Owner: owner}
	}
}

// misses reports whether the database lacks commits that it had. setBack is when a node last reported such a loss.
func (w *witness) misses(commits map[string]int64, setBack int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return setBack <= w.last.At && w.last.isAheadOf(commits)
}

func (s sight) isAheadOf(commits map[string]int64) bool {
	for node, count := range s.Commits {
		if commits[node] < count {
			return true
		}
	}
	return false
}

// see takes the counts of a read. A transaction's, which no other commit can have overtaken, may be lower than the last ones.
func (w *witness) see(commits map[string]int64, at int64, isOfTransaction bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if isOfTransaction || !w.last.isAheadOf(commits) {
		w.isUnsaved = w.isUnsaved || !maps.Equal(commits, w.last.Commits)
		w.last.Commits, w.last.At = commits, at
	}
}

// save has one caller at a time.
func (w *witness) save() error {
	w.mu.Lock()
	last, isUnsaved := w.last, w.isUnsaved
	w.isUnsaved = false
	w.mu.Unlock()
	if !isUnsaved {
		return nil
	}
	return replaceFile(w.path, seal(last, nil))
}

func replaceFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return files.Replace(path, data, files.Options{})
}

// countInSQLite raises the count that the tally follows. PostgreSQL's counts rise as a transaction begins.
func (c *change) countInSQLite(ctx context.Context) error {
	if c.isShared {
		return nil
	}
	return c.exec(ctx, "INSERT INTO snakepit.commits VALUES ('', ?) ON CONFLICT (node) DO UPDATE SET count = excluded.count", c.tallied+1)
}

// findSetback says why the jobs must pause; empty: the database has all its commits.
func (c *change) findSetback() string {
	switch s := c.store; {
	case c.isShared && s.witness.misses(c.commits, c.setBack):
		return pausedBySetback
	case c.isShared:
	case c.tallied == 0 && (s.db.WasLost || (s.tally.count > 0 && c.lastSeq == 0)):
		return pausedByLoss
	case c.tallied < s.tally.count:
		return pausedBySetback
	}
	return ""
}

// noticeSetback pauses the jobs of a database that has lost commits.
func (c *change) noticeSetback(ctx context.Context) error {
	c.effects.setback = c.findSetback()
	if c.effects.setback == "" {
		return nil
	}
	if err := c.exec(ctx, "UPDATE snakepit.store SET set_back = ?", c.now); err != nil {
		return err
	}
	return c.distrust(ctx, c.effects.setback)
}

// distrust pauses a store that may be older than the runs of its jobs. No running job is then taken for one that hasn't begun.
func (c *change) distrust(ctx context.Context, why string) error {
	running, err := c.jobs(ctx, "state = 'running'")
	if err != nil {
		return err
	}
	for _, j := range running {
		c.remember(j)
		j.Lost = longAgo
		c.put(j)
	}
	if err := c.setPaused(ctx, why); err != nil {
		return err
	}
	return c.flush(ctx)
}
