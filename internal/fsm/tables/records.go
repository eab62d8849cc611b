package tables

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	maxTables  = 32
	recordCost = 64 // what a record counts in addition to its key and value
)

// Records holds all records. It's safe for concurrent use.
type Records struct {
	mu      sync.RWMutex // guards all below
	tables  map[string]table
	changed map[string]chan struct{} // by table; no part of the state
}

type table struct {
	records map[string]replicated.Record
	size    int
}

// NewRecords makes tables without records.
func NewRecords() *Records {
	return &Records{tables: map[string]table{}, changed: map[string]chan struct{}{}}
}

// CheckRecord refuses a write that no table takes.
func CheckRecord(c *snakepitv1.WriteRecord) *errdefs.Error {
	for _, name := range []string{c.GetTable(), c.GetKey()} {
		if name == "" || len(name) > replicated.MaxRecordName || !utf8.ValidString(name) {
			return errdefs.New(errdefs.InvalidArguments, "the name %q isn't 1 to %d bytes of UTF-8", names.Cut(name), replicated.MaxRecordName)
		}
	}
	if size := len(c.GetValue()); size > replicated.MaxRecordValue {
		return errdefs.New(errdefs.PayloadTooLarge, "record %q has %d bytes, and the limit is %d", names.Cut(c.GetKey()), size, replicated.MaxRecordValue)
	}
	return nil
}

// Write runs a command, and gives its record a version.
func (t *Records) Write(c *snakepitv1.WriteRecord, version uint64) *errdefs.Error {
	if err := CheckRecord(c); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	former := t.tables[c.GetTable()].records[c.GetKey()]
	if c.GetExpected() != replicated.AnyVersion && c.GetExpected() != former.Version {
		return errdefs.New(errdefs.Conflict, "record %q of %s has changed meanwhile", names.Cut(c.GetKey()), c.GetTable())
	}
	if c.GetRemove() {
		t.remove(c.GetTable(), former)
		return nil
	}
	return t.put(c.GetTable(), former, replicated.Record{Key: c.GetKey(), Value: c.GetValue(), Version: version})
}

func (t *Records) put(name string, former, next replicated.Record) *errdefs.Error {
	to, known := t.tables[name]
	to.size += cost(next) - cost(former)
	if to.size > replicated.MaxTable || (!known && len(t.tables) >= maxTables) {
		return errdefs.New(errdefs.QueueFull, "the registry has no room for further records of %s", name)
	}
	if !known {
		to.records = map[string]replicated.Record{}
	}
	to.records[next.Key] = next
	t.tables[name] = to
	t.announce(name)
	return nil
}

func (t *Records) remove(name string, r replicated.Record) {
	from := t.tables[name]
	delete(from.records, r.Key)
	from.size -= cost(r)
	t.tables[name] = from
	if len(from.records) == 0 {
		delete(t.tables, name)
	}
	t.announce(name)
}

// Move moves all records of a table to another table. A record for which that table has no room is dropped.
func (t *Records) Move(from, to string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.tables[from].sorted() {
		t.remove(from, r)
		_ = t.put(to, t.tables[to].records[r.Key], r) // Its only error is a lack of room.
	}
}

// cost is zero for a record that isn't there.
func cost(r replicated.Record) int {
	if r.Key == "" {
		return 0
	}
	return recordCost + len(r.Key) + len(r.Value)
}

func (t *Records) announce(name string) {
	if changed := t.changed[name]; changed != nil {
		close(changed)
		delete(t.changed, name)
	}
}

// Get implements replicated.RecordStore.
func (t *Records) Get(table, key string) (replicated.Record, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	r, ok := t.tables[table].records[key]
	return r, ok
}

// List implements replicated.RecordStore.
func (t *Records) List(table string) []replicated.Record {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.tables[table].sorted()
}

func (t table) sorted() []replicated.Record {
	return slices.SortedFunc(maps.Values(t.records), func(a, b replicated.Record) int { return strings.Compare(a.Key, b.Key) })
}

// Changed implements replicated.RecordStore.
func (t *Records) Changed(table string) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.changed[table] == nil {
		t.changed[table] = make(chan struct{})
	}
	return t.changed[table]
}

// Clone returns a copy that doesn't change with t.
func (t *Records) Clone() *Records {
	t.mu.RLock()
	defer t.mu.RUnlock()
	c := NewRecords()
	for name, from := range t.tables {
		c.tables[name] = table{maps.Clone(from.records), from.size}
	}
	return c
}

// Replace gives t the records of other, which isn't used afterwards.
func (t *Records) Replace(other *Records) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tables = other.tables
	for name := range t.changed {
		t.announce(name)
	}
}

// Save lists all records for a snapshot, always in the same order.
func (t *Records) Save() (all []*snakepitv1.SnapshotRecord) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, name := range slices.Sorted(maps.Keys(t.tables)) {
		for _, r := range t.tables[name].sorted() {
			all = append(all, &snakepitv1.SnapshotRecord{Table: name, Key: r.Key, Value: r.Value, Version: r.Version})
		}
	}
	return all
}

// Restore adds a record of a snapshot. It reports false for a record that Save can't have listed.
func (t *Records) Restore(r *snakepitv1.SnapshotRecord) bool {
	write := &snakepitv1.WriteRecord{Table: r.GetTable(), Key: r.GetKey(), Value: r.GetValue(), Expected: replicated.Absent}
	return r.GetVersion() != replicated.Absent && t.Write(write, r.GetVersion()) == nil
}
