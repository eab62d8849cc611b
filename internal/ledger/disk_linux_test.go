package ledger_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/testdisk"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestFullDiskIsAnErrorAndNothingMore(t *testing.T) {
	t.Parallel()
	path := filepath.Join(testdisk.New(t, "256k"), "ledger.db")
	l := open(t, path)
	must(t, l.Intend(intent("before")))
	filler := testdisk.FillUp(t, filepath.Dir(path))

	kept, full := 1, 0
	for i := range 2000 {
		switch err := l.Intend(intent(fmt.Sprintf("w-%04d", i))); {
		case err == nil:
			kept++
		case errdefs.ReasonOf(err) == errdefs.DiskFull && errors.Is(err, errdefs.ErrExhausted):
			full++
		default:
			t.Fatal(err)
		}
		if full == 20 {
			break
		}
	}
	if full < 20 {
		t.Fatalf("%d writes fitted on a full disk", kept)
	}
	must(t, os.Remove(filler))
	must(t, l.Intend(intent("after")))
	all, err := reopen(t, l).Records()
	must(t, err)
	if len(all) != kept+1 {
		t.Errorf("%d records, %d were acknowledged", len(all), kept+1)
	}
}

func TestFullDiskAtTheStartIsExplained(t *testing.T) {
	t.Parallel()
	dir := testdisk.New(t, "256k")
	testdisk.FillUp(t, dir)
	_, err := ledger.Open(filepath.Join(dir, "ledger.db"), ledger.Options{})
	refused(t, err, errdefs.DiskFull)
}

func TestReadOnlyDiskIsExplained(t *testing.T) {
	t.Parallel()
	dir := testdisk.New(t, "256k")
	path := filepath.Join(dir, "ledger.db")
	l := open(t, path)
	must(t, l.Intend(intent("ml-1")))
	must(t, l.Close())
	testdisk.MakeReadOnly(t, dir)
	_, err := ledger.Open(path, ledger.Options{})
	refused(t, err, errdefs.InvalidConfig)
	records, err := ledger.Read(path)
	if err != nil || len(records) != 1 {
		t.Errorf("Read: %v, %v", records, err)
	}
}

func TestFolderOfAnotherUserIsExplained(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "ledger.db")
	must(t, os.Chmod(filepath.Dir(path), 0o555))
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread ends here
		if os.Getuid() == 0 {
			_ = unix.Setfsuid(65534) // has no failure to report
		}
		_, err := ledger.Open(path, ledger.Options{})
		done <- err
	}()
	refused(t, <-done, errdefs.InvalidConfig)
}
