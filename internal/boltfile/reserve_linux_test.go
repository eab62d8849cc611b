package boltfile_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/internal/testdisk"
)

// onSmallDisk opens a file on a disk of 4 MiB, with a reserve of 512 KiB.
func onSmallDisk(t *testing.T) (*bolt.DB, *os.File, *boltfile.Reserve) {
	t.Helper()
	dir := testdisk.New(t, "4m")
	var file *os.File
	db, err := bolt.Open(filepath.Join(dir, "a.db"), 0o600, &bolt.Options{OpenFile: func(path string, flag int, mode fs.FileMode) (f *os.File, err error) {
		file, err = os.OpenFile(path, flag, mode)
		return file, err
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return db, file, boltfile.NewReserve(file, 512<<10)
}

func fillDisk(t *testing.T, dir string) (filler string) {
	t.Helper()
	filler = filepath.Join(dir, "filler")
	f, err := os.Create(filler)
	for err == nil {
		_, err = f.Write(make([]byte, 4096))
	}
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
	_ = f.Close()
	return filler
}

// add writes rows of 4 KiB until the disk refuses one, and gives how many it took.
func add(t *testing.T, db *bolt.DB, most int) (rows int) {
	t.Helper()
	for ; rows < most; rows++ {
		err := db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte("rows"))
			if err != nil {
				return err
			}
			return b.Put(fmt.Appendf(nil, "%06d", b.Stats().KeyN), make([]byte, 4096))
		})
		if errors.Is(err, unix.ENOSPC) {
			return rows
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return rows
}

func TestReserveIsWrittenWhileTheDiskIsFull(t *testing.T) {
	t.Parallel()
	db, file, reserve := onSmallDisk(t)
	if err := reserve.Keep(); err != nil {
		t.Fatal(err)
	}
	filler := fillDisk(t, filepath.Dir(file.Name()))
	if rows := add(t, db, 100); rows < 100 { // of 512 KiB
		t.Errorf("only %d rows could be written", rows)
	}
	add(t, db, 1<<20)
	if err := reserve.Keep(); !errors.Is(err, unix.ENOSPC) {
		t.Errorf("Keep on a full disk: %v", err)
	}
	if err := boltfile.Settle(file); err != nil {
		t.Errorf("Settle on a full disk: %v", err)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	if err := reserve.Keep(); err != nil {
		t.Errorf("Keep with room again: %v", err)
	}
	if rows := add(t, db, 10); rows < 10 {
		t.Errorf("only %d rows could be written with room again", rows)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if err := boltfile.Check(file.Name()); err != nil {
		t.Error(err)
	}
}

func TestReserveGrowsWithItsFileAndNotByItself(t *testing.T) {
	t.Parallel()
	db, file, reserve := onSmallDisk(t)
	size := func() int64 {
		st, err := file.Stat()
		if err != nil {
			t.Fatal(err)
		}
		return st.Size()
	}
	for range 100 {
		if err := reserve.Keep(); err != nil {
			t.Fatal(err)
		}
	}
	if first := size(); first > 1<<20+64<<10 {
		t.Errorf("an empty file takes %d bytes", first)
	}
	add(t, db, 200)
	if err := reserve.Keep(); err != nil {
		t.Fatal(err)
	}
	if now := size(); now < 200*4096+512<<10 {
		t.Errorf("%d bytes leave no reserve", now)
	}
}

// TestFreePagesThatLieApartAreNoReserve writes what needs many pages in a row into a file whose
// free pages aren't.
func TestFreePagesThatLieApartAreNoReserve(t *testing.T) {
	t.Parallel()
	db, file, reserve := onSmallDisk(t)
	rows := add(t, db, 300)
	err := db.Update(func(tx *bolt.Tx) error {
		for i := range rows {
			if i%4 >= 2 { // bbolt has two in each run of pages
				continue
			}
			if err := tx.Bucket([]byte("rows")).Delete(fmt.Appendf(nil, "%06d", i)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := reserve.Keep(); err != nil {
		t.Fatal(err)
	}
	fillDisk(t, filepath.Dir(file.Name()))
	written := 0
	for ; reserve.Keep() == nil; written++ {
		err := db.Update(func(tx *bolt.Tx) error {
			return tx.Bucket([]byte("rows")).Put(fmt.Appendf(nil, "large %d", written), make([]byte, 64<<10))
		})
		if err != nil {
			t.Fatalf("with a reserve, row %d of 64 KiB can't be written: %v", written, err)
		}
	}
	if written == 0 {
		t.Error("there was no reserve at all")
	}
}
