package cluster_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// smallDisk mounts one of a size, such as "size=1m".
func smallDisk(t *testing.T, options string) string {
	t.Helper()
	dir := t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, options); err != nil {
		t.Skipf("a small disk can't be mounted here, which takes root's rights: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func remount(t *testing.T, dir string, flags uintptr, options string) {
	t.Helper()
	if err := unix.Mount("none", dir, "tmpfs", unix.MS_REMOUNT|flags, options); err != nil {
		t.Fatal(err)
	}
}

// fillUp takes all the room that is left, and gives the file that has it.
func fillUp(t *testing.T, dir string) string {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for err == nil {
		_, err = f.Write(make([]byte, 4096))
	}
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
	return f.Name()
}

// openUntilFull opens sessions, many at a time, until the node refuses them, and gives how
// many it took.
func openUntilFull(t *testing.T, n *cluster.Node) int {
	t.Helper()
	padding := map[string]string{"k": strings.Repeat("x", 4000)}
	var taken atomic.Int64
	var opening sync.WaitGroup
	for caller := range 200 {
		opening.Go(func() {
			for i := 0; ; i++ {
				s := session(fmt.Sprintf("s%d-%d", i, caller))
				s.Metadata = padding
				if _, err := n.OpenSession(t.Context(), s); err != nil {
					wantReason(t, err, errdefs.DiskFull)
					return
				}
				taken.Add(1)
			}
		})
	}
	opening.Wait()
	return int(taken.Load())
}

func TestFullDiskRefusesNewSessionsAndNothingElse(t *testing.T) {
	t.Parallel()
	dir := smallDisk(t, "size=16m")
	told := make(chan error, 2)
	n, err := cluster.Open(t.Context(), cluster.Config{Dir: dir, OnDisk: func(trouble error) { told <- trouble }})
	if err != nil {
		t.Fatal(err)
	}
	mustOpen(t, n, "kept")
	filler := fillUp(t, dir)
	taken := openUntilFull(t, n)
	wantReason(t, <-told, errdefs.DiskFull)
	wantReason(t, n.DiskTrouble(), errdefs.DiskFull)
	row, err := n.Session(t.Context(), "kept")
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 { // as after so many deaths of its worker
		if row, err = n.BindSession(t.Context(), "kept", driver.WorkerID(fmt.Sprintf("w%d", i)), row.Epoch); err != nil {
			t.Fatalf("new home %d of an open session: %v", i, err)
		}
	}
	if err := n.CloseSession(t.Context(), "s0-0", false); err != nil {
		t.Errorf("a session can't be closed: %v", err)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	if trouble := <-told; trouble != nil {
		t.Errorf("with room again: %v", trouble)
	}
	mustOpen(t, n, "new")
	closed(t, n)
	n = open(t, dir)
	if sessions, _ := contents(t, n); len(sessions) != taken+1 {
		t.Errorf("%d sessions are there, and %d were acknowledged", len(sessions), taken+1)
	}
	closed(t, n)
}

// TestDiskThatIsFullAtTheStartIsToldSo lets the disk end at every step of a first start.
func TestDiskThatIsFullAtTheStartIsToldSo(t *testing.T) {
	t.Parallel()
	full := 0
	for pages := 1; pages < 40; pages++ {
		size := 4 * pages
		if pages > 12 { // The steps after the making of raft.tail.
			size += 512
		}
		dir := smallDisk(t, fmt.Sprintf("size=%dk", size))
		n, err := cluster.Open(t.Context(), cluster.Config{Dir: filepath.Join(dir, "registry")})
		if err != nil {
			wantReason(t, err, errdefs.DiskFull)
			full++
			remount(t, dir, 0, "size=16m")
			n = open(t, filepath.Join(dir, "registry"))
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
	if full < 4 || full > 35 {
		t.Errorf("%d of 39 disks were too small", full)
	}
}

func TestDirectoryThatCannotBeWrittenIsToldSo(t *testing.T) {
	t.Parallel()
	dir := smallDisk(t, "size=1m")
	closed(t, open(t, dir))
	remount(t, dir, unix.MS_RDONLY, "")
	_, err := cluster.Open(t.Context(), cluster.Config{Dir: dir})
	wantReason(t, err, errdefs.InvalidConfig)
	_, err = cluster.Open(t.Context(), cluster.Config{Dir: filepath.Join(dir, "sub")})
	wantReason(t, err, errdefs.InvalidConfig)
	_, err = cluster.Open(t.Context(), cluster.Config{Dir: filepath.Join(dir, "node.json", "sub")})
	wantReason(t, err, errdefs.InvalidConfig)
}
