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

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// withJournal lets a rig write a journal. Its syncs still cost nothing.
func (r *rig) withJournal() *rig {
	r.cfg.NoSync, r.disk.fdatasync = false, r.disk.fsync
	return r
}

func (r *rig) receiveSmall(id driver.SessionID, chunk string) (checkpoint.Stored, error) {
	u := r.upload(id, func(_ context.Context, t checkpoint.Ticket) error {
		t.TakeSmall([]byte("layout"), []byte(chunk))
		return nil
	})
	u.IsAwaited = true
	return r.Receive(r.tb.Context(), u)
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
	got, err := os.ReadFile(filepath.Join(r.cfg.Dir, formatFile))
	_, missing := os.Stat(r.disk.journal.path())
	if err != nil || string(got) != want+"\n" || (missing == nil) != (want == "2") {
		r.tb.Fatalf("the format is %q, %v, and the journal gives %v; want %s", got, err, missing, want)
	}
}

func TestFolderKeepsFormatOneAfterTheJournalsEnd(t *testing.T) {
	t.Parallel()
	r := newRig(t).withJournal()
	r.saveSmall("a", "before")
	must(t, r.EndJournal(t.Context()))
	r.saveSmall("b", "after")
	r.wantFormat("1")
	r.wantFiles(2, 2)
}

func TestFolderGoesFromFormatOneToTwoAndBack(t *testing.T) {
	t.Parallel()
	r := newRig(t).withJournal()
	r.save("old", dict("in files"))
	r.wantFormat("1")
	for i := range 10 {
		r.saveSmall("s", fmt.Sprint("call ", i))
	}
	r.wantFormat("2")
	r.wantFiles(1, 1)
	r = r.restart()
	must(t, r.load(t.Context()))
	r.collectNow()
	r.closeJournal(t.Context())
	r.wantFormat("1")
	r.wantFiles(2, 2)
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
		r.saveSmall("busy", fmt.Sprintf("%0*d", checkpoint.MaxSmall, i))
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
	for _, chunk := range []string{"", strings.Repeat("x", checkpoint.MaxSmall+1)} {
		if _, err := r.receiveSmall("s", chunk); errdefs.ReasonOf(err) != errdefs.Protocol {
			t.Errorf("a chunk of %d bytes gives %v", len(chunk), err)
		}
	}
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

func TestNoJournalIsWrittenUntilAllNodesReadIt(t *testing.T) {
	t.Parallel()
	n, a, b, c := newNetwork(t)
	ask := func() {
		a.withJournal().peers.askAboutJournals(t.Context())
		b.withJournal().peers.askAboutJournals(t.Context())
	}
	c.setFault(func(context.Context) error { return errdefs.New(errdefs.Unimplemented, "an earlier program") })
	ask()
	a.saveSmall("s", "mixed")
	a.wantFormat("1")
	b.wantFormat("1")

	c.setFault(nil)
	n.change(func() { c.member.Incarnation++ })
	ask()
	a.saveSmall("s", "upgraded")
	n.wantNodes("s", "a", "b")
	a.wantFormat("2")
	b.wantFiles(1, 1)
	c.wantMemory("s", "upgraded")
	b.restart().wantMemory("s", "upgraded")
}

func TestANodeSaysOnceThatAPeerKeepsItFromItsJournal(t *testing.T) {
	t.Parallel()
	_, a, _, c := newNetwork(t)
	var log bytes.Buffer
	a.withJournal().log = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Error}) // the default of log_level
	ctx, cancel := context.WithCancel(t.Context())
	var flushing sync.WaitGroup
	defer flushing.Wait()
	defer cancel()
	awaitWarning := func(isWanted bool) {
		for giveUp := time.Now().Add(time.Minute); (a.JournalWarning() != "") != isWanted; sleep.For(ctx, time.Millisecond) {
			if time.Now().After(giveUp) {
				t.Fatalf("the warning stays %q", a.JournalWarning())
			}
		}
	}

	c.setState(Down)
	flushing.Go(func() { a.keepFlushing(ctx) })
	a.saveSmall("s", "first")
	awaitWarning(true)
	a.updateJournalWarning() // as after further calls
	warning := a.JournalWarning()
	a.wantFormat("1")

	c.setState(Up)
	awaitWarning(false) // without a further call
	a.saveSmall("s", "back")
	a.wantFormat("2")
	cancel()
	flushing.Wait()
	if !strings.Contains(warning, "node c is down") || strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), warning) {
		t.Errorf("the warning was %q, and the log is %q", warning, &log)
	}
}

func TestANodeWithoutSyncCallsDoesNotWarnOfItsJournal(t *testing.T) {
	t.Parallel()
	_, a, _, c := newNetwork(t)
	c.setState(Down)
	a.withJournal().peers.askAboutJournals(t.Context())
	a.updateJournalWarning()
	if warning := a.JournalWarning(); warning != "" {
		t.Error(warning)
	}
}

func TestAPeerThatHasAnsweredMayBeDownWithoutAWarning(t *testing.T) {
	t.Parallel()
	_, a, _, c := newNetwork(t)
	a.withJournal().peers.askAboutJournals(t.Context())
	c.setState(Down)
	a.peers.askAboutJournals(t.Context())
	a.updateJournalWarning()
	a.saveSmall("s", "one")
	a.wantFormat("2")
	if warning := a.JournalWarning(); warning != "" {
		t.Error(warning)
	}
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

func TestFormatOfAJournalThatWasNeverWrittenIsTakenBack(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	must(t, r.open())
	must(t, r.disk.setFormat(journalFormat))
	r = r.restart()
	must(t, r.disk.journal.flush(t.Context(), flushAge))
	r.wantFormat("1")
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
