package keptresults_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

func add(s *keptresults.Store, id string, keep time.Duration) bool {
	return s.Add(replicated.ClaimKeyOf(id), &keptresults.Result{Result: []byte(id)}, keep)
}

func has(s *keptresults.Store, id string) bool {
	return string(s.Find(replicated.ClaimKeyOf(id)).GetResult()) == id
}

func TestResultsAreBoundedAndKeepTheirTimeWhenTheyMove(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		from, to := keptresults.New(8), keptresults.New(8)
		if !add(from, "first", time.Minute) || add(from, "second", time.Hour) {
			t.Error("want room for the first result alone")
		}
		time.Sleep(59 * time.Second)
		var list bytes.Buffer
		_ = from.Export(&list)
		if err := to.Import(&list); err != nil || !has(to, "first") || !to.Find(replicated.ClaimKeyOf("second")).GetDropped() {
			t.Errorf("after the move: %v", err)
		}
		time.Sleep(3 * time.Second)
		if has(to, "first") || to.Len() != 1 || !add(to, "third", time.Minute) {
			t.Error("the expired result still takes room")
		}
		to.Stop()
		if to.Import(&list) == nil {
			t.Error("a stopped store takes results")
		}
	})
}

func TestNoDamagedResultIsRead(t *testing.T) {
	t.Parallel()
	from := keptresults.New(100)
	defer from.Stop()
	add(from, "receipt", time.Hour)
	var list bytes.Buffer
	_ = from.Export(&list)
	for i := 1; i < list.Len(); i++ {
		flipped := bytes.Clone(list.Bytes())
		flipped[i] ^= 0x40
		for _, damaged := range [][]byte{flipped, list.Bytes()[:i]} {
			to := keptresults.New(100)
			if err := to.Import(bytes.NewReader(damaged)); err == nil && !has(to, "receipt") {
				t.Errorf("%x is read without an error", damaged)
			}
			to.Stop()
		}
	}
}

func TestJournalIsReadByTheNextStoreAndRemovedInTime(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "results")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	run := func(id string) *keptresults.Store {
		s := keptresults.New(100)
		defer s.Stop()
		defer s.OpenJournal(dir, time.Hour, hclog.NewNullLogger()).Run(ended)
		add(s, id, time.Hour)
		return s
	}
	run("first")
	files, _ := filepath.Glob(dir + "/*")
	if err := os.Chtimes(files[0], time.Time{}, time.Now().Add(-2*time.Hour)); err != nil || !has(run("second"), "first") {
		t.Errorf("the result isn't read: %v", err)
	}
	if s := run("third"); has(s, "first") || !has(s, "second") {
		t.Error("want only the old file removed")
	}
	if err := keptresults.RemoveJournal(dir); err != nil || run("last").Len() != 1 {
		t.Errorf("results are left: %v", err)
	}
}

func bytesIn(dir string) (used int64) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		info, _ := e.Info()
		used += info.Size()
	}
	return used
}

func TestJournalDoesNotGrowWithResultsThatHaveGivenWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const room, size, count = 1 << 20, 256 << 10, 100
		dir, s := t.TempDir(), keptresults.New(room)
		defer s.Stop()
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		journal := s.OpenJournal(dir, time.Hour, hclog.NewNullLogger())
		running.Go(func() { journal.Run(ctx) })
		for i := range count {
			key := replicated.ClaimKeyOf(strconv.Itoa(i))
			s.Add(key, &keptresults.Result{Result: make([]byte, size)}, time.Hour)
			s.MarkDelivered(key)
			synctest.Wait()
		}
		stop()
		running.Wait()
		if used := bytesIn(dir); used > 5*room {
			t.Errorf("the journal has %d bytes for a store of %d", used, room)
		}
		next := keptresults.New(room)
		defer next.Stop()
		next.OpenJournal(dir, time.Hour, hclog.NewNullLogger())
		if last := next.Find(replicated.ClaimKeyOf(strconv.Itoa(count - 1))); next.Len() != count || len(last.GetResult()) != size {
			t.Errorf("the next store knows %d ids, and has %d bytes of the last result", next.Len(), len(last.GetResult()))
		}
	})
}

func TestDeliveredResultsStillGiveWayAfterARestart(t *testing.T) {
	t.Parallel()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	addJob := func(s *keptresults.Store, id string) bool {
		return s.Add(replicated.ClaimKeyOf(id), &keptresults.Result{Result: []byte(id)}, time.Hour)
	}
	for _, isOrderly := range []bool{true, false} {
		dir := t.TempDir()
		first, next := keptresults.New(6), keptresults.New(6)
		defer first.Stop()
		defer next.Stop()
		journal := first.OpenJournal(dir, time.Hour, hclog.NewNullLogger())
		defer journal.Run(ended)
		for _, id := range []string{"one", "two"} {
			addJob(first, id)
			first.MarkDelivered(replicated.ClaimKeyOf(id))
		}
		addJob(first, "new")
		if isOrderly {
			journal.Run(ended)
		}

		defer next.OpenJournal(dir, time.Hour, hclog.NewNullLogger()).Run(ended)
		if fits := addJob(next, "end"); !fits || string(next.Find(replicated.ClaimKeyOf("new")).GetResult()) != "new" {
			t.Errorf("orderly %t: a further result fits: %t; the one that nobody has got is %v", isOrderly, fits, next.Find(replicated.ClaimKeyOf("new")))
		}
		if addJob(next, "six") {
			t.Errorf("orderly %t: a result that nobody has got has given way", isOrderly)
		}
	}
}

func TestJournalOfAHostThatKeepsCrashingStaysSmall(t *testing.T) {
	t.Parallel()
	const room, size = 1 << 20, 256 << 10
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		for start := range 20 { // Earlier journals stay open, as after a crash.
			s := keptresults.New(room)
			defer s.Stop()
			journal := s.OpenJournal(dir, time.Hour, hclog.NewNullLogger())
			running.Go(func() { journal.Run(ctx) })
			for i := range 4 {
				key := replicated.ClaimKeyOf(strconv.Itoa(4*start + i))
				if !s.Add(key, &keptresults.Result{Result: make([]byte, size)}, time.Hour) {
					t.Fatalf("start %d has no room for result %d", start, i)
				}
				s.MarkDelivered(key)
				synctest.Wait()
			}
		}
		if used := bytesIn(dir); used > 5*room {
			t.Errorf("the journal has %d bytes for a store of %d", used, room)
		}
	})
}

func TestResultOfALaterRunReplacesThatOfAnEarlierOne(t *testing.T) {
	t.Parallel()
	key, taker := replicated.ClaimKeyOf("a"), keptresults.New(100)
	defer taker.Stop()
	for _, run := range []uint64{7, 8, 7} {
		giver := keptresults.New(100)
		giver.Add(key, &keptresults.Result{Run: run}, time.Hour)
		giver.Stop()
		var list bytes.Buffer
		if err := errors.Join(giver.Export(&list), taker.Import(&list)); err != nil {
			t.Fatal(err)
		}
	}
	if got := taker.Find(key).GetRun(); got != 8 {
		t.Errorf("it has run %d", got)
	}
}

func TestDeliveredResultsGiveWayButNeverInVain(t *testing.T) {
	t.Parallel()
	s := keptresults.New(9)
	defer s.Stop()
	addJob := func(id string) bool {
		return s.Add(replicated.ClaimKeyOf(id), &keptresults.Result{Result: []byte(id)}, time.Hour)
	}
	for _, id := range []string{"one", "two", "six"} {
		add(s, id, time.Hour)
	}
	s.MarkDelivered(replicated.ClaimKeyOf("two"))
	s.MarkDelivered(replicated.ClaimKeyOf("one"))
	if addJob("too long") || !has(s, "one") || !has(s, "two") {
		t.Error("a result has given way in vain")
	}
	if !addJob("job") || !s.Find(replicated.ClaimKeyOf("two")).GetDropped() || !has(s, "one") || !has(s, "six") || s.Room() != 0 {
		t.Error("want the result that was delivered first to give way, and its id to stay")
	}
}

func TestAllResultsOfOneSecondExpireTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const room = 1 << 20
		s := keptresults.New(room)
		for i := range 5000 {
			add(s, strconv.Itoa(i), time.Minute)
		}
		time.Sleep(time.Minute + time.Second)
		synctest.Wait()
		if s.Len() != 0 || s.Room() != room {
			t.Errorf("%d results are left, and room for %d bytes", s.Len(), s.Room())
		}
	})
}

// BenchmarkExpiryOf100000 reports the longest wait for the store while that many results expire in one second.
func BenchmarkExpiryOf100000(b *testing.B) {
	var slowest time.Duration
	for b.Loop() {
		s := keptresults.New(1 << 30)
		for i := range 100_000 {
			add(s, strconv.Itoa(i), 0)
		}
		for left := 1; left > 0; time.Sleep(100 * time.Microsecond) {
			began := time.Now()
			left = s.Len()
			slowest = max(slowest, time.Since(began))
		}
	}
	b.ReportMetric(slowest.Seconds()*1000, "ms/slowest-call")
}
