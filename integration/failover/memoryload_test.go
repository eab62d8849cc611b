//go:build integration && linux

package failover_test

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// tinyArray keeps a checkpoint small enough for the journal, until the list has grown.
	tinyArray  = 1 << 10
	smallArray = 128 << 10
	// largeArray is above what a worker copies, so a forked child writes its checkpoints.
	largeArray = 10 << 20
	// napTime is above sleep_after of tally.yaml, and the time that the host takes to notice.
	napTime = 2 * time.Second
	// numbersPerSession keeps the entries of sessions apart, so that the model sees another session's memory.
	numbersPerSession = 10_000_000
)

// tallySite is a site with the pools sync and async. Its nodes are called by their sockets, which no cut reaches.
func tallySite(tb testing.TB, knobs ...string) *site {
	tb.Helper()
	return newSite(tb).withTallies(knobs...)
}

func (s *site) withTallies(knobs ...string) *site {
	for _, name := range []string{"tally.py", "tally.yaml"} {
		copyFile(s.t, filepath.Join("testdata", name), filepath.Join(s.dir, name))
	}
	s.config = filepath.Join(s.dir, "tally.yaml")
	for _, n := range s.nodes {
		n.set = append([]string{"socket=" + n.data + ".sock"}, knobs...)
	}
	return s
}

func copyFile(tb testing.TB, from, to string) {
	tb.Helper()
	data, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, data, 0o600)
	}
	if err != nil {
		tb.Fatal(err)
	}
}

// tally is a session of tally.py with its only caller.
type tally struct {
	id, pool string
	size     int           // of its array, in bytes
	pause    time.Duration // between two calls

	mu      sync.Mutex // guards history and lastErr
	history tallyHistory
	lastErr error
}

// tallies call all sessions without a break.
type tallies struct {
	site     *site
	clients  []*client.Client
	sessions []*tally
	stop     func()
	bookRead int // bytes
	moved    moveCount
}

func (s *site) startTallies() *tallies {
	l := &tallies{site: s, clients: s.clients()}
	for _, pool := range []string{"sync", "async"} {
		l.sessions = append(l.sessions,
			&tally{id: pool + "-a", pool: pool, size: smallArray, pause: 50 * time.Millisecond},
			&tally{id: pool + "-b", pool: pool, size: smallArray, pause: 70 * time.Millisecond},
			&tally{id: pool + "-tiny", pool: pool, size: tinyArray, pause: 150 * time.Millisecond},
			&tally{id: pool + "-tiny-sleepy", pool: pool, size: tinyArray, pause: napTime},
			&tally{id: pool + "-large", pool: pool, size: largeArray, pause: 250 * time.Millisecond},
			&tally{id: pool + "-sleepy", pool: pool, size: smallArray, pause: napTime},
		)
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	var calling sync.WaitGroup
	l.stop = func() {
		cancel()
		calling.Wait()
	}
	s.t.Cleanup(l.stop)
	for i, one := range l.sessions {
		one.history = tallyHistory{isSync: one.pool == "sync", answered: map[int]uint32{}, denied: map[int]error{}}
		calling.Go(func() { l.keepCalling(ctx, one, i) })
	}
	for _, node := range l.clients {
		calling.Go(func() { keepOccupying(ctx, node, "sync") })
		calling.Go(func() { keepOccupying(ctx, node, "async") })
	}
	return l
}

// keepCalling sends each number once, and turns to the next node after an error.
func (l *tallies) keepCalling(ctx context.Context, one *tally, index int) {
	node := index
	for n := index*numbersPerSession + 1; ctx.Err() == nil; n++ {
		if one.add(context.WithoutCancel(ctx), l.clients[node%len(l.clients)], n) == nil {
			pause(ctx, one.pause)
			continue
		}
		node++
		pause(ctx, 100*time.Millisecond)
	}
}

func (one *tally) add(ctx context.Context, to *client.Client, n int) error {
	checksum, err := snakepit.Call[uint32](ctx, to, "add", map[string]any{"n": n, "size": one.size},
		snakepit.Pool(one.pool), snakepit.Session(one.id), snakepit.Timeout(patience/3))
	one.mu.Lock()
	defer one.mu.Unlock()
	one.lastErr = err
	if err == nil {
		one.history.answered[n] = checksum
	} else if !errdefs.MayHaveRun(err) {
		one.history.denied[n] = err
	}
	return err
}

func (one *tally) progress() (answers int, lastErr error) {
	one.mu.Lock()
	defer one.mu.Unlock()
	return len(one.history.answered), one.lastErr
}

// awaitProgress waits until each session has answered again.
func (l *tallies) awaitProgress() {
	l.site.t.Helper()
	before := map[*tally]int{}
	for _, one := range l.sessions {
		before[one], _ = one.progress()
	}
	ctx, cancel := context.WithTimeout(l.site.t.Context(), 2*patience)
	defer cancel()
	for _, one := range l.sessions {
		for {
			answers, err := one.progress()
			if answers > before[one] {
				break
			}
			if ctx.Err() != nil {
				l.site.t.Fatalf("session %s doesn't answer any more; its last error: %v", one.id, err)
			}
			pause(ctx, 20*time.Millisecond)
		}
	}
}

// judge checks the histories so far, and ends the test if one breaks a promise.
func (l *tallies) judge() (counts tallyCounts) {
	l.site.t.Helper()
	// The answers are copied first, so that the book has the run of each.
	histories := map[string]*tallyHistory{}
	for _, one := range l.sessions {
		one.mu.Lock()
		h := one.history
		h.answered, h.denied = maps.Clone(h.answered), maps.Clone(h.denied)
		one.mu.Unlock()
		histories[one.id] = &h
	}
	for _, r := range l.newRuns() {
		l.moved.add(r)
		histories[r.Session].runs = append(histories[r.Session].runs, r)
	}
	for _, one := range l.sessions {
		one.mu.Lock()
		one.history.runs = histories[one.id].runs
		one.mu.Unlock()
		if err := histories[one.id].check(&counts); err != nil {
			l.site.t.Fatalf("session %s: %v", one.id, err)
		}
	}
	return counts
}

// newRuns reads the whole lines that workers have added to the book.
func (l *tallies) newRuns() (runs []tallyRun) {
	text, err := os.ReadFile(l.site.book)
	if err != nil {
		l.site.t.Fatal(err)
	}
	end := bytes.LastIndexByte(text, '\n') + 1
	for line := range bytes.Lines(text[l.bookRead:end]) {
		// A kill can cut a write short at the end of a page. The next line then follows that piece.
		whole := line[max(0, bytes.LastIndex(line, []byte(`{"session"`))):]
		var r tallyRun
		if err := json.Unmarshal(whole, &r); err != nil {
			l.site.t.Fatalf("the book has %q: %v", line, err)
		}
		runs = append(runs, r)
	}
	l.bookRead = end
	return runs
}
