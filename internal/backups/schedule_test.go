package backups_test

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/backups"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// hourly keeps two backups, in a folder that has these files. A bubble begins at midnight of 1 January 2000.
func hourly(t *testing.T, files ...string) *backups.Schedule {
	t.Helper()
	s := &backups.Schedule{Dir: t.TempDir(), Node: "a", Interval: time.Hour, Keep: 2, Log: hclog.NewNullLogger()}
	s.Disk = func(string) (_, _ uint64) { return 0, 0 }
	s.Write = func(_ context.Context, w io.Writer) error { _, err := io.WriteString(w, "all"); return err }
	for _, name := range files {
		if err := os.WriteFile(filepath.Join(s.Dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// wantAfter runs a schedule for a while, and looks at its folder.
func wantAfter(t *testing.T, s *backups.Schedule, while time.Duration, want ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), while)
	defer cancel()
	s.Run(ctx)
	entries, err := os.ReadDir(s.Dir)
	var got []string
	for _, e := range entries {
		got = append(got, e.Name())
	}
	if slices.Sort(want); err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, want %q: %v", got, want, err)
	}
}

func TestOnlyItsOwnOldestBackupsAreRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		foreign := []string{"notes.txt", "snakepit-a-mine.backup", "snakepit-a-19990101T000000Z.backup.gz", "snakepit-b-19990101T000000Z.backup"}
		s := hourly(t, append(foreign, "snakepit-a-19991231T235959Z.backup.new-7")...)
		wantAfter(t, s, 190*time.Minute, append(foreign, "snakepit-a-20000101T020000Z.backup", "snakepit-a-20000101T030000Z.backup")...)
	})
}

func TestRestartsDoNotChangeTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := hourly(t)
		s.Dir = filepath.Join(s.Dir, "not", "there")
		wantAfter(t, s, 25*time.Minute, "snakepit-a-20000101T000000Z.backup")
		wantAfter(t, s, 25*time.Minute, "snakepit-a-20000101T000000Z.backup")
		wantAfter(t, s, 25*time.Minute, "snakepit-a-20000101T000000Z.backup", "snakepit-a-20000101T010000Z.backup")
	})
}

func TestBackupsFromTheFutureNeitherDelayNorDisplaceTheLatest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := hourly(t, "snakepit-a-20300101T000000Z.backup", "snakepit-a-20310101T000000Z.backup")
		wantAfter(t, s, time.Minute, "snakepit-a-20000101T000000Z.backup", "snakepit-a-20310101T000000Z.backup")
	})
}

func TestFailedBackupKeepsTheOldOnesAndIsTriedAgainSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := []string{"snakepit-a-19980101T000000Z.backup", "snakepit-a-19990101T000000Z.backup"}
		s, broken, began := hourly(t, old...), errors.New("no majority"), time.Now()
		s.Write = func(context.Context, io.Writer) error {
			if time.Since(began) < 2*time.Minute {
				return broken
			}
			return nil
		}
		if wantAfter(t, s, 90*time.Second, old...); !errors.Is(s.Err(), broken) {
			t.Errorf("while it fails: %v", s.Err())
		}
		if wantAfter(t, s, 90*time.Second, old[1], "snakepit-a-20000101T000230Z.backup"); s.Err() != nil {
			t.Errorf("afterwards: %v", s.Err())
		}
	})
}

func TestPartialBackupsNeverDisplaceTheNewestCompleteOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const complete = "snakepit-a-19991231T230000Z.backup"
		s := hourly(t, "snakepit-a-19991231T220000Z.backup", complete)
		writeAll := s.Write
		s.Write = func(context.Context, io.Writer) error { return backups.ErrPartial }
		wantAfter(t, s, 90*time.Minute, complete, "snakepit-a-20000101T000000Z.backup.partial", "snakepit-a-20000101T010000Z.backup.partial")
		s = &backups.Schedule{Dir: s.Dir, Node: s.Node, Interval: s.Interval, Keep: 1, Write: s.Write, Disk: s.Disk, Log: s.Log}
		wantAfter(t, s, time.Hour, complete, "snakepit-a-20000101T020000Z.backup.partial")
		s.Write = writeAll
		wantAfter(t, s, time.Hour, "snakepit-a-20000101T030000Z.backup")
	})
}

// onDisk keeps 24 backups of so many MiB each, on a disk of 100 MiB of which other files take some.
func onDisk(t *testing.T, each *int, others uint64) *backups.Schedule {
	t.Helper()
	s := hourly(t)
	s.Keep = 24
	s.Disk = func(dir string) (free, size uint64) {
		used := others << 20
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			info, _ := e.Info()
			used += uint64(info.Size())
		}
		if used > 90<<20 {
			t.Errorf("%d MiB of the disk are used", used>>20)
		}
		return 100<<20 - used, 100 << 20
	}
	s.Write = func(_ context.Context, w io.Writer) (err error) {
		for i := 0; i < *each && err == nil; i++ {
			_, err = w.Write(make([]byte, 1<<20))
		}
		return err
	}
	return s
}

func TestOldestBackupsGoBeforeTheDiskIsFullButNeverTheLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		each := 8
		s := onDisk(t, &each, 55)
		const last = "snakepit-a-20000101T050000Z.backup"
		wantAfter(t, s, 330*time.Minute, "snakepit-a-20000101T030000Z.backup", "snakepit-a-20000101T040000Z.backup", last)
		each = 35
		if wantAfter(t, s, 31*time.Minute, last); errdefs.ReasonOf(s.Err()) != errdefs.DiskFull {
			t.Errorf("a backup that doesn't fit beside the last one: %v", s.Err())
		}
	})
}

func TestSmallBackupsStayOnADiskThatOtherFilesFill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		each := 1
		wantAfter(t, onDisk(t, &each, 85), 150*time.Minute,
			"snakepit-a-20000101T000000Z.backup", "snakepit-a-20000101T010000Z.backup", "snakepit-a-20000101T020000Z.backup")
	})
}

func TestBackupBeforeTheLastGoesOnceTheLastIsWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		each := 24
		wantAfter(t, onDisk(t, &each, 40), 90*time.Minute, "snakepit-a-20000101T010000Z.backup")
	})
}

func TestMoreFreeSpaceNeverRefusesABackupThatLessAllows(t *testing.T) {
	for _, freeMiB := range []uint64{50, 200, 500, 513, 520, 600} {
		synctest.Test(t, func(t *testing.T) {
			s := hourly(t)
			s.Disk = func(string) (free, size uint64) { return freeMiB << 20, 100 << 30 }
			s.Write = func(_ context.Context, w io.Writer) error {
				_, err := w.Write(make([]byte, 10<<20))
				return err
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			s.Run(ctx)
			if fits := s.Err() == nil; fits != (freeMiB > 100) {
				t.Errorf("10 MiB with %d MiB free: %v", freeMiB, s.Err())
			}
		})
	}
}
