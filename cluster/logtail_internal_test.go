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
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// RecoverTail lets the tests of damage edit a whole log in bolt.
func RecoverTail(dir string, bolt *raftboltdb.BoltStore) error {
	return (&logTail{path: filepath.Join(dir, tailFileName), bolt: bolt}).recover()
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
	dir := r.TempDir()
	r.must(os.CopyFS(dir, os.DirFS(r.disk.dir)))
	r.must(r.disk.close())
	if path := filepath.Join(dir, tailFileName); change != nil {
		content, err := os.ReadFile(path)
		r.must(errors.Join(err, os.WriteFile(path, change(content), 0o600)))
	}
	r.open(dir)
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

func TestLogThatHasEndedInGoodOrderHasNoTail(t *testing.T) {
	t.Parallel()
	r := newTailRig(t)
	r.add("one", "two")
	dir := r.disk.dir
	r.must(r.disk.close())
	if _, err := os.Stat(filepath.Join(dir, tailFileName)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the tail's file gives %v", err)
	}
	r.open(dir)
	r.check()
}

func spoiled(text string) func([]byte) []byte {
	return func(tail []byte) []byte { return bytes.Replace(tail, []byte(text), make([]byte, len(text)), 1) }
}

func TestTornLastAppendOfATailIsLeftOut(t *testing.T) {
	t.Parallel()
	r := newTailRig(t)
	r.add("answered")
	r.add("torn", "whole, but of the same append")
	r.crash(spoiled("torn"))
	r.want = r.want[:1]
	r.check()
}

func TestDamagedTailCountsAsALostLog(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func([]byte) []byte{
		"in the middle": spoiled("second"), "cut short": func(tail []byte) []byte { return tail[:100] },
	} {
		r := newTailRig(t)
		for _, text := range []string{"first", "second", "third"} {
			r.add(text)
		}
		r.crash(change)
		if len(r.disk.aside) != 1 || !r.disk.raised {
			t.Errorf("%s: set aside are %v, and the generation was raised: %t", name, r.disk.aside, r.disk.raised)
		}
	}
}

func TestBoltTakesTheEntriesThatTheTailsFileRefuses(t *testing.T) {
	t.Parallel()
	r := newTailRig(t)
	r.add("before")
	r.must(r.disk.bolt.tail.file.file.Close())
	r.add("after")
	r.check()
	dir := r.TempDir()
	r.must(os.CopyFS(dir, os.DirFS(r.disk.dir)))
	r.open(dir)
	r.check()
}
