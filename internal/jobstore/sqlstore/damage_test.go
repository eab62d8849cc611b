//go:build unix

package sqlstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// overwrite sets a column of a job's row in a table.
func (r *rig) overwrite(table, column, id string, value any) {
	r.t.Helper()
	db, prefix := r.database()
	query := fmt.Sprintf("UPDATE %s%s SET %s = $1 WHERE seq = (SELECT seq FROM %[1]sjob WHERE id = $2)", prefix, table, column)
	if _, err := db.ExecContext(r.t.Context(), query, value, id); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) detail(id string) (detail string) {
	r.t.Helper()
	db, prefix := r.database()
	if err := db.QueryRowContext(r.t.Context(), fmt.Sprint("SELECT detail FROM ", prefix, "job WHERE id = $1"), id).Scan(&detail); err != nil {
		r.t.Fatal(err)
	}
	return detail
}

func (r *rig) wantDamage(err error) {
	r.t.Helper()
	if errdefs.ReasonOf(err) != errdefs.Internal || !strings.Contains(err.Error(), "damaged") {
		r.t.Errorf("%v, want damage", err)
	}
}

func damagedArgumentsDoNotRun(r *rig) {
	r.room.Store(0)
	for id, size := range map[string]int{"small": 10, "large": 10_000} {
		job := newJob(id, plan{Idempotent: true})
		job.Call = bytes.Repeat([]byte("1"), size)
		if _, err := r.Submit(r.t.Context(), job); err != nil {
			r.t.Fatal(err)
		}
		r.overwrite("call", "bytes", id, bytes.Replace(job.Call, []byte("1"), []byte("9"), 1))
		_, err := r.Read(r.t.Context(), id)
		r.wantDamage(err)
	}
	r.room.Store(1)
	for _, id := range []string{"small", "large"} {
		_, err := r.outcome(id)
		if r.wantDamage(err); errdefs.MayHaveRun(err) {
			r.t.Errorf("job %s may have run", id)
		}
	}
	r.wantNoRun()
}

func damagedResultIsNotServed(r *rig) {
	r.submit("part", plan{})
	r.next("part").succeed("100")
	r.wantResult("part", "100")
	r.overwrite("outcome", "bytes", "part", []byte("r900"))
	_, err := r.outcome("part")
	r.wantDamage(err)
	_, err = r.Read(r.t.Context(), "part")
	r.wantDamage(err)
	r.submit("total", plan{Needs: []string{"part"}})
	_, err = r.ReadNeeded(r.t.Context(), r.next("total").Job.Run, "")
	r.wantDamage(err)
}

func damagedRowDoesNotRun(r *rig) {
	r.room.Store(0)
	for _, id := range []string{"detail", "owner", "time"} {
		r.submit(id, plan{})
	}
	r.submit("part", plan{})
	r.submit("total", plan{Needs: []string{"part"}})
	for _, id := range []string{"detail", "total"} {
		r.overwrite("job", "detail", id, strings.Replace(r.detail(id), `"attempts":1`, `"attempts":9`, 1))
	}
	r.overwrite("job", "owner", "owner", "eve")
	r.overwrite("job", "at", "time", 1)
	r.room.Store(1)
	r.next("part").succeed("")
	r.until("the rows are counted", func() bool { return r.Census().Unreadable == 4 })
	r.reopen(func(*jobstore.Config) {})
	r.wantNoRun()
	_, err := r.Submit(r.t.Context(), newJob("detail", plan{}))
	r.wantDamage(err)
	r.submit("detail", plan{Replace: true})
	r.next("detail").succeed("")
}

func damagedFinishedRowIsCountedOnceSeen(r *rig) {
	for _, id := range []string{"read", "listed"} {
		r.submit(id, plan{})
		r.next(id).succeed("")
		r.await(id, jobwire.Done)
		r.overwrite("job", "detail", id, strings.Replace(r.detail(id), `"attempts":1`, `"attempts":9`, 1))
	}
	for range 2 {
		_, err := r.outcome("read")
		if r.wantDamage(err); r.Census().DamagedFinished != 1 {
			r.t.Errorf("after a read, the census is %+v", r.Census())
		}
	}
	if _, err := r.List(r.t.Context(), jobstore.Filter{}, "", 10); err != nil || r.Census().DamagedFinished != 2 {
		r.t.Errorf("after a list, the census is %+v, %v", r.Census(), err)
	}
	r.submit("read", plan{Replace: true, After: hour})
	r.until("the replaced job isn't counted", func() bool { return r.Census().DamagedFinished == 1 })
}

// dropChecksums writes a row as a node of an earlier version does.
func (r *rig) dropChecksums(id string) {
	r.t.Helper()
	r.overwrite("job", "detail", id, regexp.MustCompile(`,"call_sum".*`).ReplaceAllString(r.detail(id), "}"))
}

func rowWithoutChecksumsRuns(r *rig) {
	r.room.Store(0)
	r.submit("old", plan{})
	r.dropChecksums("old")
	r.room.Store(1)
	r.next("old").succeed("fine")
	r.wantResult("old", "fine")
	if detail := r.detail("old"); !strings.Contains(detail, `"call_sum"`) || !strings.Contains(detail, `"sum"`) {
		r.t.Errorf("the row has got no checksums: %s", detail)
	}
}

// crashed returns the files of a store with some jobs as a crash leaves them, by their paths below the data directory.
func crashed(r *rig, jobs int) map[string][]byte {
	r.t.Helper()
	r.room.Store(0)
	for i := range jobs {
		r.submit(fmt.Sprint("bill-", i), plan{After: hour})
	}
	return r.files()
}

func (r *rig) dataDir() string { return filepath.Dir(filepath.Dir(r.cfg.Path)) }

func (r *rig) files() map[string][]byte {
	all := map[string][]byte{}
	for _, path := range []string{r.cfg.Path, r.cfg.Path + "-wal", jobstore.TallyOf(r.cfg.Path)} {
		if content, err := os.ReadFile(path); err == nil {
			all[path] = content
		}
	}
	return all
}

func (r *rig) putBack(files map[string][]byte) {
	r.t.Helper()
	r.stop()
	err := os.RemoveAll(r.dataDir())
	for path, content := range files {
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func TestSQLiteThatHasLostCommitsIsPaused(t *testing.T) {
	t.Parallel()
	const lostAll = "all earlier jobs are lost"
	for name, c := range map[string]struct {
		damage func(files map[string][]byte, db string)
		want   string
	}{
		"no damage":        {func(map[string][]byte, string) {}, ""},
		"the last commit":  {func(f map[string][]byte, db string) { f[db+"-wal"][len(f[db+"-wal"])-1] ^= 1 }, "lost commits"},
		"a missing WAL":    {func(f map[string][]byte, db string) { delete(f, db+"-wal") }, lostAll},
		"a missing file":   {func(f map[string][]byte, db string) { delete(f, db) }, lostAll},
		"a missing folder": {func(f map[string][]byte, db string) { delete(f, db); delete(f, db+"-wal") }, lostAll},
		"only a blank":     {func(f map[string][]byte, db string) { clear(f); f[db] = nil }, lostAll},
		"a damaged tally":  {func(f map[string][]byte, db string) { f[jobstore.TallyOf(db)][0] ^= 1 }, ""},
		"nothing at all":   {func(f map[string][]byte, _ string) { clear(f) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, nil)
			files := crashed(r, 3)
			c.damage(files, r.cfg.Path)
			r.putBack(files)
			r.open()
			r.reopen(func(*jobstore.Config) {})
			if paused := r.summary().Paused; !strings.Contains(paused, c.want) || (paused == "") != (c.want == "") {
				t.Errorf("the pause is %q, want %q", paused, c.want)
			}
			if err := r.SetPaused(t.Context(), false); err != nil {
				t.Fatal(err)
			}
			r.room.Store(1)
			r.reopen(func(*jobstore.Config) {})
			r.wantNoRun()
		})
	}
}

func TestCutFileIsRefusedAndLeftAlone(t *testing.T) {
	t.Parallel()
	r := newRig(t, nil)
	crashed(r, 3)
	r.stop()
	files := r.files()
	files[r.cfg.Path] = files[r.cfg.Path][:len(files[r.cfg.Path])/2]
	r.putBack(files)
	if _, err := r.driver.Open(t.Context(), r.cfg); !errors.Is(err, jobstore.ErrDamaged) || !bytes.Equal(r.files()[r.cfg.Path], files[r.cfg.Path]) {
		t.Errorf("the open gives %v, or has changed the file", err)
	}
}

func TestLargeFileIsCheckedWhileItIsUsed(t *testing.T) {
	t.Parallel()
	r := newRig(t, nil)
	crashed(r, 1)
	db, _ := r.database()
	r.exec(db, "CREATE TABLE ballast AS SELECT zeroblob(33 << 20)", "PRAGMA wal_checkpoint(TRUNCATE)")
	_ = db.Close()
	r.stop()
	files := r.files()
	files[r.cfg.Path] = bytes.Replace(files[r.cfg.Path], []byte("bill-0"), []byte("bill-8"), 1)
	r.putBack(files)
	r.open()
	r.until("the damage is found", func() bool { return errors.Is(r.Census().Trouble, jobstore.ErrDamaged) })
	_, err := r.Get(t.Context(), "bill-0")
	r.wantDamage(err)
}

func TestDamagedCountOfJobsIsRecounted(t *testing.T) {
	t.Parallel()
	r := newRig(t, nil)
	crashed(r, 3)
	want := r.summary()
	db, _ := r.database()
	r.exec(db, "UPDATE usage SET jobs = 7, bytes = 1 WHERE owner = '/'")
	r.reopen(func(*jobstore.Config) {})
	r.until("the counts are right", func() bool { return r.summary() == want })
}

func TestNoFlippedBitInSQLiteChangesOrLosesAJobUntold(t *testing.T) {
	t.Parallel()
	const jobs = 20
	r := newRig(t, nil)
	crashed(r, jobs)
	r.stop()
	sound, dice := r.files(), rand.New(rand.NewPCG(1, 2))
	for range 60 {
		content := bytes.Clone(sound[r.cfg.Path])
		at := dice.IntN(len(content))
		for content[at] == 0 { // Most of a small file is free room.
			at = dice.IntN(len(content))
		}
		content[at] ^= 1 << dice.IntN(8)
		r.putBack(map[string][]byte{r.cfg.Path: content, jobstore.TallyOf(r.cfg.Path): sound[jobstore.TallyOf(r.cfg.Path)]})
		if r.tryOpen() != nil {
			continue
		}
		for i := range jobs {
			id := fmt.Sprint("bill-", i)
			got, err := r.Read(t.Context(), id)
			isRight := string(got.Args) == "call of "+id && got.Job.State == jobwire.Queued && got.Job.Tool == "tool"
			if (err == nil && !isRight) || errdefs.ReasonOf(err) == errdefs.CallNotFound {
				t.Errorf("a flip at %d gives %+v, %v", at, got, err)
			}
		}
	}
}
