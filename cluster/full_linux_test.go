package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/testdisk"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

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
	dir := testdisk.New(t, "16m")
	told := make(chan error, 2)
	n, err := cluster.Open(t.Context(), cluster.Config{Dir: dir, OnDisk: func(trouble error) { told <- trouble }})
	if err != nil {
		t.Fatal(err)
	}
	mustOpen(t, n, "kept")
	filler := testdisk.FillUp(t, dir)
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
	if err := n.CloseSession(t.Context(), "kept", false); err != nil {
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
		dir := testdisk.New(t, fmt.Sprintf("%dk", size))
		n, err := cluster.Open(t.Context(), cluster.Config{Dir: filepath.Join(dir, "registry")})
		if err != nil {
			wantReason(t, err, errdefs.DiskFull)
			full++
			testdisk.Resize(t, dir, "16m")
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
	dir := testdisk.New(t, "1m")
	closed(t, open(t, dir))
	testdisk.MakeReadOnly(t, dir)
	_, err := cluster.Open(t.Context(), cluster.Config{Dir: dir})
	wantReason(t, err, errdefs.InvalidConfig)
	_, err = cluster.Open(t.Context(), cluster.Config{Dir: filepath.Join(dir, "sub")})
	wantReason(t, err, errdefs.InvalidConfig)
	_, err = cluster.Open(t.Context(), cluster.Config{Dir: filepath.Join(dir, "node.json", "sub")})
	wantReason(t, err, errdefs.InvalidConfig)
}
