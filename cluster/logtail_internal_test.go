package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// EditLog lets the tests of damage edit a whole log in bolt, behind the back of the tail's footer.
func EditLog(dir string, edit func(log raft.LogStore, first, last uint64) error) error {
	d, err := openDisk(dir, hclog.NewNullLogger(), func(error) {})
	if err != nil {
		return err
	}
	first, last, err := d.bounds()
	return errors.Join(err, edit(d.bolt.bolt, first, last), d.close())
}

// tailRig is a log with a tail, and what it should hold from index 1 on.
type tailRig struct {
	*testing.T

	disk *disk
	want []string
}

func newTailRig(t *testing.T) *tailRig {
	t.Helper()
	r := &tailRig{T: t}
	r.open(t.TempDir())
	r.must(r.disk.bolt.SetUint64([]byte(currentTerm), 1))
	return r
}

func (r *tailRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *tailRig) open(dir string) {
	r.Helper()
	d, err := openDisk(dir, hclog.NewNullLogger(), func(err error) { r.Error(err) })
	r.must(err)
	r.Cleanup(func() { _ = d.close() })
	r.disk = d
}

func (r *tailRig) add(texts ...string) {
	r.Helper()
	var logs []*raft.Log
	for _, text := range texts {
		r.want = append(r.want, text)
		logs = append(logs, &raft.Log{Index: uint64(len(r.want)), Term: 1, Data: []byte(text)})
	}
	r.must(r.disk.bolt.tail.append(logs))
}

// crash goes on with a copy of the files as they are now, which change may spoil.
func (r *tailRig) crash(change func(tail []byte) []byte) {
	r.Helper()
	r.open(r.leftByCrash(change))
}

func (r *tailRig) leftByCrash(change func(tail []byte) []byte) string {
	r.Helper()
	dir := r.TempDir()
	r.must(os.CopyFS(dir, os.DirFS(r.disk.dir)))
	r.must(r.disk.close())
	if path := filepath.Join(dir, tailFileName); change != nil {
		content, err := os.ReadFile(path)
		r.must(errors.Join(err, os.WriteFile(path, change(content), 0o600)))
	}
	return dir
}

func (r *tailRig) check() {
	r.Helper()
	var got []string
	_, last, err := r.disk.bounds()
	r.must(err)
	for index := range last {
		var entry raft.Log
		r.must(r.disk.bolt.GetLog(index+1, &entry))
		got = append(got, string(entry.Data))
	}
	if !slices.Equal(got, r.want) || len(r.disk.aside) > 0 {
		r.Fatalf("the log has %.9q, want %.9q; set aside: %v", got, r.want, r.disk.aside)
	}
}

func TestLogWithATailKeepsWhatItHasAcknowledgedAndNoMore(t *testing.T) {
	t.Parallel()
	r, dice := newTailRig(t), rand.New(rand.NewPCG(5, 6))
	r.add("first")
	for step := range 120 {
		switch dice.IntN(12) {
		case 0:
			r.crash(nil)
		case 1: // A new leader replaces the last entries.
			kept := max(1, len(r.want)-dice.IntN(4))
			r.must(r.disk.bolt.DeleteRange(uint64(kept+1), uint64(len(r.want))))
			r.want = r.want[:kept]
		case 2:
			r.add(fmt.Sprintf("%d %0*d", step, dice.IntN(tailSize*3/4), 0))
		default:
			r.add(fmt.Sprint(step, "a"), fmt.Sprint(step, "b"))
		}
		r.check()
	}
}

func TestLogThatHasEndedInGoodOrderNeedsNoTail(t *testing.T) {
	t.Parallel()
	r := newTailRig(t)
	r.add("one", "two")
	dir := r.disk.dir
	r.must(r.disk.close())
	r.must(os.Remove(filepath.Join(dir, tailFileName)))
	r.open(dir)
	r.check()
}

func spoiled(text string) func([]byte) []byte {
	return func(tail []byte) []byte { return bytes.Replace(tail, []byte(text), make([]byte, len(text)), 1) }
}

// zeroedFrom zeroes the block of the tail that begins at a text.
func zeroedFrom(text string) func([]byte) []byte {
	return func(tail []byte) []byte {
		clear(tail[bytes.Index(tail, []byte(text)):][:4096])
		return tail
	}
}

func TestTailTellsATornAppendFromAGreaterLoss(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func([]byte) []byte
		want   logLoss
		sound  int
	}{
		"unused bytes":     {func(tail []byte) []byte { tail[tailRoom-1]++; return tail }, lostNothing, 4},
		"last record":      {spoiled("third"), lostLastAppend, 2},
		"middle record":    {spoiled("second"), lostMore, 3},
		"last two records": {zeroedFrom("second"), lostMore, 1},
		"footer":           {spoiled(footerMagic), lostMore, 4},
		"cut":              {func(tail []byte) []byte { return tail[:tailSize/2] }, lostMore, 4},
		"blank":            {func([]byte) []byte { return make([]byte, tailSize) }, lostMore, 0},
	} {
		r := newTailRig(t)
		r.add("first")
		r.add("second")
		r.add("third", "of the same append")
		d := newDisk(r.leftByCrash(c.change), hclog.NewNullLogger(), nil)
		r.must(d.openIdentity())
		r.must(d.openBolt())
		s, err := d.surveyLog(nil)
		r.must(errors.Join(err, d.close()))
		if s.loss() != c.want || len(s.entries) != c.sound {
			t.Errorf("%s: lost %q with %d sound entries, want %q with %d", name, s.loss(), len(s.entries), c.want, c.sound)
		}
	}
}

func TestAppendThatTheTailsFileRefusesIsVoid(t *testing.T) {
	t.Parallel()
	r := newTailRig(t)
	r.add("before")
	r.must(r.disk.bolt.tail.file.file.Close())
	if err := r.disk.bolt.tail.append([]*raft.Log{{Index: 2, Term: 1}}); err == nil {
		t.Error("an append has succeeded that no footer counts")
	}
	dir := r.TempDir()
	r.must(os.CopyFS(dir, os.DirFS(r.disk.dir)))
	r.open(dir)
	r.check()
}

func TestNodeNeverVotesInTheTermOfItsStart(t *testing.T) {
	t.Parallel()
	r := newTailRig(t)
	r.add("one")
	r.must(r.disk.bolt.SetUint64([]byte(currentTerm), 7))
	r.crash(nil)
	term, err1 := r.disk.bolt.GetUint64([]byte(lastVoteTerm))
	candidate, err2 := r.disk.bolt.Get([]byte(lastVoteCandidate))
	if err := errors.Join(err1, err2); err != nil || term != 7 || candidate == nil {
		t.Errorf("the last vote is for %q in term %d (%v)", candidate, term, err)
	}
}
