package erasure

import (
	"bytes"
	"encoding/json"
	"sync"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// ownerRoom bounds the open records of one owner, so that other owners have room.
	ownerRoom = 2 << 20
	// sharedRoom is how far owners may fill the table. The rest is left to operators.
	sharedRoom = replicated.MaxTable / 2
	// recordCost is at least what a record takes of its table besides its value.
	recordCost = 128
)

// quota admits the records of owners. It doesn't see the writes that other nodes have under way, so each node may admit an owner's
// room once if the requests come at the same moment.
type quota struct {
	mu      sync.Mutex     // guards writing
	writing map[string]int // by owner's prefix: the bytes that are admitted, and may not be in the table yet
}

// reserve fails with queue_full if an owner has no room for some records. Call release once they are written.
// An empty prefix is an operator's, and always admitted.
func (q *quota) reserve(prefix string, values [][]byte, open func() []replicated.Record) (release func(), _ error) {
	if prefix == "" {
		return func() {}, nil
	}
	size := 0
	for _, value := range values {
		size += recordCost + len(value)
	}
	if size > ownerRoom {
		e := errdefs.New(errdefs.PayloadTooLarge, "the sessions are closed, and not erased: their ids take %d bytes, and the limit is %d", size, ownerRoom)
		e.Hint = "erase fewer sessions in one request"
		return nil, e
	}
	release = func() { q.add(prefix, -size) }
	ownWriting, allWriting := q.add(prefix, size)
	own, all := usageOf(prefix, open()) // It's read second, so that a write which ends meanwhile isn't missed.
	if own+ownWriting > ownerRoom || all+allWriting > sharedRoom {
		release()
		return nil, errNotRecorded(errdefs.New(errdefs.QueueFull, "the registry has no room for further erasures of this token"))
	}
	return release, nil
}

// add returns the bytes that are being written, for one owner and for all owners.
func (q *quota) add(prefix string, size int) (own, all int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.writing[prefix] += size
	own = q.writing[prefix]
	if own == 0 {
		delete(q.writing, prefix)
	}
	for _, n := range q.writing {
		all += n
	}
	return own, all
}

// usageOf counts a record for the owner of its first session. A token's record has no other owner's sessions.
func usageOf(prefix string, open []replicated.Record) (own, all int) {
	start, _ := json.Marshal([]string{prefix}) // Each text has an encoding.
	start = bytes.TrimSuffix(start, []byte(`"]`))
	for _, r := range open {
		size := recordCost + len(r.Value)
		all += size
		if bytes.HasPrefix(r.Value, start) {
			own += size
		}
	}
	return own, all
}
