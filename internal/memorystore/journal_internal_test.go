package memorystore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// withJournal lets a rig write a journal. Its syncs still cost nothing.
func (r *rig) withJournal() *rig {
	r.cfg.NoSync, r.disk.fdatasync = false, r.disk.fsync
	return r
}

func (r *rig) receiveSmall(id driver.SessionID, chunk string) (checkpoint.Stored, error) {
	row := r.registry.row(r.tb, id)
	row.Patch = checkpointtest.Appending(0, chunk)
	return r.fold(row)
}

func (r *rig) saveSmall(id driver.SessionID, chunk string) {
	r.tb.Helper()
	stored, err := r.receiveSmall(id, chunk)
	must(r.tb, err)
	nodes, err := r.Replicate(r.tb.Context(), stored.Manifest, r.registry.row(r.tb, id))
	must(r.tb, err)
	r.registry.commit(r.tb, id, stored.Manifest, nodes...)
}

func (r *rig) wantFormat(want string) {
	r.tb.Helper()
	if got, err := os.ReadFile(filepath.Join(r.cfg.Dir, formatFile)); err != nil || string(got) != want+"\n" {
		r.tb.Fatalf("the format is %q, %v; want %s", got, err, want)
	}
}

func TestFolderOfFormatOneGetsFormatTwoBeforeItsJournal(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.save("old", dict("in files"))
	r.wantFormat("2")
	must(t, os.WriteFile(filepath.Join(r.cfg.Dir, formatFile), []byte("1\n"), 0o600))
	r = r.restart().withJournal()
	must(t, r.load(t.Context()))
	for i := range 10 {
		r.saveSmall("s", fmt.Sprint("call ", i))
	}
	r.wantFormat("2")
	r.wantFiles(1, 1)
	r = r.restart()
	must(t, r.load(t.Context()))
	r.collectNow()
	must(t, r.disk.journal.flush(t.Context(), 0))
	r.wantFiles(2, 2)
	r.wantFormat("2")
	r = r.restart()
	r.wantMemory("old", "in files")
	r.wantMemory("s", "call 9")
}

// A power cut takes each byte of the journal that no sync has covered, and some syncs fail.
func TestAnsweredSmallCheckpointsOutliveAPowerCut(t *testing.T) {
	t.Parallel()
	dice, want := rand.New(rand.NewPCG(1, 2)), map[driver.SessionID]string{}
	r := newRig(t)
	for range 20 {
		r.withJournal()
		durable, _ := os.ReadFile(r.disk.journal.path())
		r.disk.fsync = func(f *os.File) error {
			if content, _ := os.ReadFile(f.Name()); bytes.HasPrefix(content, []byte(recordMagic)) {
				durable = content
			}
			return nil
		}
		r.disk.fdatasync = func(f *os.File) error {
			if dice.IntN(10) == 0 {
				return syscall.EIO
			}
			return r.disk.fsync(f)
		}
		for range 1 + dice.IntN(12) {
			id, text := driver.SessionID(fmt.Sprint("s", dice.IntN(4))), fmt.Sprint("text ", dice.IntN(6))
			switch dice.IntN(6) {
			case 0:
				r.collectNow()
			case 1:
				must(t, r.disk.journal.flush(t.Context(), 0))
			case 2:
				r.save(id, dict(text))
				want[id] = text
			default:
				r.saveSmall(id, text)
				want[id] = text
			}
		}
		if r.disk.journal.exists {
			must(t, os.WriteFile(r.disk.journal.path(), durable, 0o600))
		}
		r = r.restart()
		must(t, r.load(t.Context()))
		for id, text := range want {
			r.wantMemory(id, text)
		}
	}
}

func TestDamageInAJournalCostsOnlyTheRecordThatItHits(t *testing.T) {
	t.Parallel()
	r := newRig(t).withJournal()
	for _, id := range []driver.SessionID{"first", "second", "third"} {
		r.saveSmall(id, "of the "+string(id))
	}
	content, err := os.ReadFile(r.disk.journal.path())
	must(t, err)
	content[bytes.Index(content, []byte("of the second"))-2]++ // in its length
	must(t, os.WriteFile(r.disk.journal.path(), content, 0o600))
	r = r.restart()
	r.wantMemory("first", "of the first")
	r.wantMemory("third", "of the third")
	if got, err := r.read("second"); err == nil {
		t.Errorf("the damaged checkpoint gives %q", got)
	}
}

func TestJournalFollowsWhatIsKeptAndNotWhatWasWritten(t *testing.T) {
	t.Parallel()
	r := newRig(t).withJournal()
	r.saveSmall("quiet", "kept")
	for i := range 200 {
		r.saveSmall("busy", fmt.Sprintf("%0*d", maxSmall, i))
		r.collectNow()
	}
	if st, err := os.Stat(r.disk.journal.path()); err != nil || st.Size() > 2*journalSlack {
		t.Errorf("the journal is %v, %v", st, err)
	}
	r.restart().wantMemory("quiet", "kept")
}

func TestFullJournalLeavesCheckpointsToFiles(t *testing.T) {
	t.Parallel()
	r := newRig(t).withJournal()
	r.disk.journal.add(chunkName(hash{}), make([]byte, maxJournal))
	r.saveSmall("s", "text")
	r.wantFiles(1, 1)
}

func TestOldRecordsGetFilesOnceTheyAreHalfOfAllOrTheJournalIsHalfFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		j := newJournal(nil)
		wantDue := func(when string, want int) {
			t.Helper()
			if got := len(j.due(flushAge)); got != want {
				t.Errorf("%s, %d records are due; want %d", when, got, want)
			}
		}
		j.add(chunkName(hash{1}), []byte("old"))
		wantDue("at first", 0)
		time.Sleep(flushAge)
		j.add(chunkName(hash{2}), []byte("young"))
		wantDue("beside one young record", 1)
		j.add(chunkName(hash{3}), []byte("young"))
		wantDue("beside two", 0)
		j.add(chunkName(hash{3}), make([]byte, maxJournal/2))
		wantDue("with little room", 1)
	})
}

func TestRemovedJournalIsWrittenAgainBeforeTheNextAnswer(t *testing.T) {
	t.Parallel()
	r := newRig(t).withJournal()
	r.saveSmall("a", "before")
	must(t, os.RemoveAll(r.cfg.Dir))
	r.saveSmall("b", "after")
	r = r.restart()
	r.wantMemory("a", "before")
	r.wantMemory("b", "after")
}

func TestNodeThatIsDownKeepsNobodyFromTheJournal(t *testing.T) {
	t.Parallel()
	n, a, b, c := newNetwork(t)
	a.withJournal()
	b.withJournal()
	c.setState(Down)
	a.saveSmall("s", "text")
	n.wantNodes("s", "a", "b")
	a.wantFiles(0, 0)
	b.wantFiles(0, 0)
	b.restart().wantMemory("s", "text")
}

func TestCallersShareABatchAndOutliveItsFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		written, gate := 0, make(chan struct{})
		b := newBatcher(func(ctx context.Context, all []small) error {
			select {
			case <-gate:
				written += len(all)
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		leaving, leave := context.WithCancel(t.Context())
		var errs [5]error
		var callers sync.WaitGroup
		for i, ctx := range []context.Context{t.Context(), leaving, t.Context(), t.Context(), t.Context()} {
			callers.Go(func() { errs[i] = b.share(ctx, small{}) })
			synctest.Wait()
		}
		leave()
		synctest.Wait()
		gate <- struct{}{}
		gate <- struct{}{}
		callers.Wait()
		if written != 4 || errs[1] == nil || errors.Join(errs[0], errs[2], errs[3], errs[4]) != nil {
			t.Errorf("two writes have taken %d checkpoints, with the errors %v", written, errs)
		}
	})
}

func TestClosedSessionLeavesAJournalThatIsInUse(t *testing.T) {
	t.Parallel()
	r := newRig(t).withJournal()
	r.saveSmall("closed", "private")
	r.saveSmall("open", "kept")
	r.registry.close(t, "closed")
	r.collectNow()
	must(t, r.disk.journal.tidy(0))
	content, err := os.ReadFile(r.disk.journal.path())
	if err != nil || bytes.Contains(content, []byte("private")) || !bytes.Contains(content, []byte("kept")) {
		t.Errorf("the journal has %q, %v", bytes.TrimRight(content, "\x00"), err)
	}
}

func TestFilesThatTheJournalOwesCountAgainstTheDisk(t *testing.T) {
	t.Parallel()
	r := newRig(t).withJournal()
	r.disk.space = func(string) (free, size int64) { return maxReserve + 3*blockSize, 1 << 40 }
	r.saveSmall("first", "fits")
	_, err := r.receiveSmall("second", "doesn't")
	wantReason(t, err, errdefs.DiskFull)
}

func TestSmallCheckpointReachesANodeWithoutRoomForItsBatch(t *testing.T) {
	n, a, b, _ := newNetwork(t)
	b.setFault(func(ctx context.Context) error {
		if method, _ := grpc.Method(ctx); strings.HasSuffix(method, "/PutSmall") {
			return errdefs.New(errdefs.DiskFull, "no room for the batch")
		}
		return nil
	})
	a.withJournal().saveSmall("ann", "tea")
	n.wantNodes("ann", "a", "b")
	if got := b.puts.Load(); got != 1 {
		t.Errorf("the node got %d puts; want 1", got)
	}
}
