package calllog

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/sleep"
)

// File is the name of the log's file in the data directory.
const File = "calls.log"

const (
	// maxBytes bounds the file. At that size, the log keeps half as much.
	maxBytes = 16 << 20
	// maxQueued bounds the calls that wait for the next write. At that number, the log keeps half as many.
	maxQueued = 512
	maxAge    = 30 * 24 * time.Hour
	// writeEvery is also the most that a crash of the host loses.
	writeEvery = time.Second
	// retryEvery keeps a full disk from being offered the whole file each second.
	retryEvery = 30 * time.Second
)

// Config describes a log.
type Config struct {
	Path   string                          // empty: the records stay in memory
	Redact func(name, value string) string // hides the secrets in a text
	Logger hclog.Logger
}

// Log is the record of one node.
type Log struct {
	cfg  Config
	file file
	bars atomic.Pointer[map[toolName]bar] // never changed in place

	queueMu    sync.Mutex // guards the two fields below
	queued     []*record
	queueDrops []*drop

	writing chan struct{} // capacity 1: its holder may use the file

	mu        sync.Mutex // guards the fields below; the lists and their items are never changed in place
	records   []*record
	drops     []*drop
	unwritten []byte // frames that the file lacks
	size      int    // of the file with unwritten
	isStale   bool   // the file has to be replaced, since it has records that are gone, or an end that isn't known
	sweptHour int64
	// hasOutranked says that the file may have slow calls which slower ones have pushed out of records.
	hasOutranked bool
}

// Open reads the file. It counts what it can't read as dropped, and so never fails.
func Open(cfg Config) *Log {
	l := &Log{cfg: cfg, file: file{cfg.Path}, writing: make(chan struct{}, 1)}
	l.bars.Store(new(map[toolName]bar{}))
	frames, hasLeftover, err := l.file.read()
	records, drops, damaged := decode(frames)
	if err != nil {
		damaged++
	}
	if damaged > 0 {
		cfg.Logger.Warn("some records of failed and slow calls are damaged, and are dropped", "file", cfg.Path, "places", damaged, "error", err)
		drops = append(drops, &drop{Cause: causeDamaged, Count: damaged, LastAt: timestamppb.Now()})
	}
	l.records, _ = keepSlowest(records, 0)
	l.drops, l.size = sumDrops(drops), len(frames)
	l.isStale, l.hasOutranked = damaged > 0 || hasLeftover, len(l.records) < len(records)
	return l
}

// Add records a call if it has failed, or is among the slowest of its tool in this hour. It doesn't wait for the disk.
func (l *Log) Add(c Call) {
	now := time.Now()
	if c.Err == nil && !l.isSlow(&c, now) {
		return
	}
	r := recordOf(&c, now)
	l.queueMu.Lock()
	defer l.queueMu.Unlock()
	l.queued = append(l.queued, r)
	if len(l.queued) < maxQueued {
		return
	}
	l.queued, _ = keepSlowest(l.queued, 0)
	kept, dropped := shareRoom(l.queued, maxQueued/2, func(*record) int { return 1 })
	l.queued, l.queueDrops = kept, sumDrops(l.queueDrops, dropsOf(dropped))
}

// Run writes the new records each second until ctx ends, and then once more.
func (l *Log) Run(ctx context.Context) {
	for isLast, pause := false, writeEvery; !isLast; {
		isLast = !sleep.For(ctx, pause)
		l.writing <- struct{}{}
		err := l.write()
		<-l.writing
		if err != nil && pause == writeEvery {
			l.cfg.Logger.Warn("the records of failed and slow calls stay in memory, until their file can be written", "error", err)
		}
		pause = writeEvery
		if err != nil {
			pause = retryEvery
		}
	}
}

// Erase deletes the records of the sessions, which it knows by their whole ids. When it returns nil, no file of the log has
// those records, also after a power cut. A call that ends later gets a new record, so end the sessions first.
// ctx bounds the wait for another write. After an error the records can't be found any more, and a later Erase or Run
// removes them from the file.
func (l *Log) Erase(ctx context.Context, sessions []string) error {
	isErased := map[string]bool{}
	for _, id := range sessions {
		isErased[id] = id != ""
	}
	l.mu.Lock()
	l.takeQueue()
	l.remove(func(r *record) bool { return isErased[r.GetSession()] })
	l.mu.Unlock()
	select {
	case l.writing <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("erase records of calls: %w", context.Cause(ctx))
	}
	defer func() { <-l.writing }()
	if err := l.write(); err != nil {
		return fmt.Errorf("erase records of calls: %w", err)
	}
	return nil
}

func (l *Log) isSlow(c *Call, now time.Time) bool {
	took := c.Queue + c.Tool + c.Checkpoint
	b := (*l.bars.Load())[toolName{c.Where.Pool, c.Where.Tool}]
	return took >= MinSlow && (b.hour != hourOf(now) || micros(took) > b.micros)
}

// write brings the file up to date. Its caller holds l.writing.
func (l *Log) write() error {
	l.mu.Lock()
	l.takeQueue()
	records, drops, unwritten, isStale := l.records, l.drops, l.unwritten, l.isStale
	l.unwritten, l.isStale = nil, false
	l.mu.Unlock()
	if !isStale && l.file.extend(unwritten) == nil {
		return nil
	}
	frames := encode(records, drops)
	err := l.file.replace(frames)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.size = len(frames) + len(l.unwritten)
	l.isStale = l.isStale || err != nil
	return err
}

// takeQueue moves the queued calls to the records, and keeps those within their bounds. Its caller holds l.mu.
func (l *Log) takeQueue() {
	l.queueMu.Lock()
	queued, drops := l.queued, l.queueDrops
	l.queued, l.queueDrops = nil, nil
	l.queueMu.Unlock()
	now := time.Now()
	if len(queued) > 0 {
		l.admit(queued, drops, now)
	}
	if l.sweptHour != hourOf(now) {
		l.sweptHour = hourOf(now)
		l.expire(now.Add(-maxAge))
	}
	if l.size > maxBytes {
		kept, dropped := shareRoom(l.records, maxBytes/2, frameSize)
		l.records, l.drops, l.size = kept, sumDrops(l.drops, dropsOf(dropped)), maxBytes/2
		l.unwritten, l.isStale = nil, true
	}
}

func (l *Log) admit(queued []*record, drops []*drop, now time.Time) {
	queued, _ = keepSlowest(queued, 0)
	for _, r := range queued {
		hideSecrets(r, l.cfg.Redact)
	}
	frames := encode(queued, drops)
	l.unwritten = append(l.unwritten, frames...)
	l.size += len(frames)
	all := slices.Concat(l.records, queued)
	kept, bars := keepSlowest(all, hourOf(now))
	l.records, l.drops = kept, sumDrops(l.drops, drops)
	l.hasOutranked = l.hasOutranked || len(kept) < len(all)
	l.bars.Store(&bars)
}

func (l *Log) expire(before time.Time) {
	l.remove(func(r *record) bool { return r.GetAt().AsTime().Before(before) })
	l.drops = slices.DeleteFunc(slices.Clone(l.drops), func(d *drop) bool { return d.GetLastAt().AsTime().Before(before) })
}

// remove deletes records, and has the file replaced if it may have one that fits.
func (l *Log) remove(fits func(*record) bool) {
	kept := slices.DeleteFunc(slices.Clone(l.records), fits)
	if len(kept) < len(l.records) || l.hasOutranked {
		l.records, l.unwritten = kept, nil
		l.isStale, l.hasOutranked = true, false
	}
}
