package cluster

import (
	"sync"

	"github.com/hashicorp/raft"
)

// cachedLog keeps the last entries of a log in memory, in at most 4 MiB. A leader reads each entry again for
// each follower, and a follower reads it to apply it. Raft's own LogCache turns the error of a full disk
// into a text without its reason.
type cachedLog struct {
	logStore

	mu   sync.Mutex    // guards last
	last [16]*raft.Log // by index, modulo the length
}

// GetLog implements [raft.LogStore].
func (c *cachedLog) GetLog(index uint64, log *raft.Log) error {
	c.mu.Lock()
	cached := c.last[index%uint64(len(c.last))]
	c.mu.Unlock()
	if cached == nil || cached.Index != index {
		return c.logStore.GetLog(index, log)
	}
	*log = *cached
	return nil
}

// StoreLogs implements [raft.LogStore].
func (c *cachedLog) StoreLogs(all []*raft.Log) error {
	if err := c.logStore.StoreLogs(all); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range all {
		own := *l // l lies in a future, which keeps the entry's outcomes
		c.last[l.Index%uint64(len(c.last))] = &own
	}
	return nil
}

// StoreLog implements [raft.LogStore].
func (c *cachedLog) StoreLog(l *raft.Log) error { return c.StoreLogs([]*raft.Log{l}) }

// DeleteRange implements [raft.LogStore].
func (c *cachedLog) DeleteRange(first, last uint64) error {
	c.mu.Lock()
	clear(c.last[:])
	c.mu.Unlock()
	return c.logStore.DeleteRange(first, last)
}
