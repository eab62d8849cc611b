package tables

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"unique"

	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// rowSize is the length of a row in SnapshotClaims. Rows are packed, because a million messages would
// take seconds to read.
const rowSize = 40

// maxRows bounds a record of a snapshot, also when callers have chosen ids that fall into one shard.
const maxRows = 1 << 14

// Clone returns a copy that doesn't change with t.
func (t *Claims) Clone() *Claims {
	t.mu.RLock()
	defer t.mu.RUnlock()
	c := &Claims{content: content{clock: t.clock, expiring: maps.Clone(t.expiring), live: t.live}}
	for i, shard := range t.rows {
		c.rows[i] = maps.Clone(shard)
	}
	return c
}

// Replace gives t the claims of other, which isn't used afterwards.
func (t *Claims) Replace(other *Claims) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.content = other.content
}

// Save gives the records of a snapshot to write. Equal tables give equal records, and a table that was
// never written gives none.
func (t *Claims) Save(write func(*snakepitv1.RegistryRecord)) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	c := t.clock
	if c == (ClaimClock{}) {
		return
	}
	write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_ClaimClock{ClaimClock: &snakepitv1.SnapshotClaimClock{
		Now: c.Now, Writes: c.Writes, Writer: c.Writer, Written: c.Written, Migrated: c.Migrated,
	}}})
	for _, shard := range t.rows {
		for _, group := range t.byHolder(shard) {
			write(&snakepitv1.RegistryRecord{Record: &snakepitv1.RegistryRecord_Claims{Claims: group}})
		}
	}
}

func (t *content) byHolder(shard map[replicated.ClaimKey]row) (groups []*snakepitv1.SnapshotClaims) {
	open := map[unique.Handle[replicated.Holder]]*snakepitv1.SnapshotClaims{}
	for _, key := range slices.SortedFunc(maps.Keys(shard), func(a, b replicated.ClaimKey) int { return bytes.Compare(a[:], b[:]) }) {
		r, held := t.find(key)
		if !held {
			continue
		}
		g := open[r.holder]
		if g == nil || len(g.Rows) == maxRows*rowSize {
			g = &snakepitv1.SnapshotClaims{Node: r.holder.Value().Node, Start: r.holder.Value().Start}
			open[r.holder] = g
			groups = append(groups, g)
		}
		g.Rows = append(g.Rows, key[:]...)
		for _, n := range []uint64{r.ticket, r.digest, r.expires} {
			g.Rows = binary.BigEndian.AppendUint64(g.Rows, n)
		}
	}
	return groups
}

// RestoreClock takes the first of Save's records. It reports false if another record came before.
func (t *Claims) RestoreClock(w *snakepitv1.SnapshotClaimClock) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	isFirst := t.clock == ClaimClock{}
	t.clock = ClaimClock{Now: w.GetNow(), Writes: w.GetWrites(), Writer: w.GetWriter(), Written: w.GetWritten(), Migrated: w.GetMigrated()}
	return isFirst
}

// Restore takes one of the further records. It reports false for a record that Save can't have written.
func (t *Claims) Restore(w *snakepitv1.SnapshotClaims) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(w.GetRows())%rowSize != 0 || t.clock == (ClaimClock{}) {
		return false
	}
	holder := unique.Make(replicated.Holder{Node: w.GetNode(), Start: w.GetStart()})
	number := binary.BigEndian.Uint64
	for b := range slices.Chunk(w.GetRows(), rowSize) {
		key, r := keyOf(b), row{holder: holder, ticket: number(b[16:]), digest: number(b[24:]), expires: number(b[32:])}
		if _, twice := t.find(key); twice || r.expires <= t.clock.Now {
			return false
		}
		t.add(key, r)
	}
	return true
}
