package fsm

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestSnapshotOfEachLevelIsReadByTheNext(t *testing.T) {
	t.Parallel()
	for level := uint32(1); level < replicated.LatestRules; level++ {
		saved, err := os.ReadFile(fmt.Sprintf("testdata/level%d.snapshot", level))
		if err != nil {
			t.Fatal(err)
		}
		for _, knows := range []uint32{level, level + 1} {
			b := newBench()
			b.knows = knows
			b.restored(t, saved)
			if !bytes.Equal(saved, b.written(t)) {
				t.Errorf("a program of level %d writes one of level %d otherwise", knows, level)
			}
			if s, missing := b.Session("a"); missing != nil || s.Home != "w2" {
				t.Errorf("level %d has %+v (%v)", level, s, missing)
			}
		}
	}
	old, now := newBench(), furnished(t).written(t)
	old.knows = replicated.LatestRules - 1
	err := old.Restore(closer{bytes.NewReader(now)})
	wantReason(t, err, errdefs.VersionMismatch)
}

// The file was written by the first program of format 4. It's never written anew.
func TestSnapshotOfFormat4HasItsRecordsOfMemory(t *testing.T) {
	t.Parallel()
	saved, err := os.ReadFile("testdata/level6.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	b := newBench()
	b.restored(t, saved)
	record := checkpointtest.Sample(1)
	for id, want := range map[driver.SessionID]*checkpoint.Record{"a": &record, "copy": new(record.ForCopy()), "c": nil} {
		if s, missing := b.Session(id); missing != nil || !cmp.Equal(want, s.Memory) {
			t.Errorf("%s is %+v (%v)", id, s, missing)
		}
	}
	if !bytes.Equal(saved, b.written(t)) {
		t.Error("this program writes it otherwise")
	}
}

// The file was written by the first program of format 5. It's never written anew.
func TestSnapshotOfFormat5HasItsPatches(t *testing.T) {
	t.Parallel()
	saved, err := os.ReadFile("testdata/level7.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	b := newBench()
	b.restored(t, saved)
	if s, missing := b.Session("a"); missing != nil || checkpointtest.Apply(t, "base", s.Memory.Patch) != "basemore" {
		t.Errorf("the session is %+v (%v)", s, missing)
	}
	if !bytes.Equal(saved, b.written(t)) {
		t.Error("this program writes it otherwise")
	}
}

type closer struct{ *bytes.Reader }

func (closer) Close() error { return nil }
