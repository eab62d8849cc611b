//go:build integration && linux

package failover_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// storeDisk has room for all sessions of a tallySite, many times over.
const storeDisk = "768M"

func (n *node) storeFolder() string { return filepath.Join(n.data, "memory") }

// mountStore gives a node's checkpoints an empty file system of their own.
func (n *node) mountStore() {
	t := n.site.t
	t.Helper()
	image := filepath.Join(n.site.dir, n.name+"-memory.img")
	if err := os.MkdirAll(n.storeFolder(), 0o700); err != nil {
		t.Fatal(err)
	}
	_ = os.Remove(image) // Only a replaced machine has had one.
	system(t, "truncate", "-s", storeDisk, image)
	system(t, "mkfs.ext4", "-q", "-F", "-m", "0", image)
	system(t, "mount", "-o", "loop", image, n.storeFolder())
	t.Cleanup(func() { _ = unix.Unmount(n.storeFolder(), unix.MNT_DETACH) }) // It may be gone with its machine.
	if err := os.Chmod(n.storeFolder(), 0o700); err != nil {
		t.Fatal(err)
	}
}

// withFullDisk fills the victim's disk during event, wholly or nearly. No answered call may be lost by that,
// unless a busy machine has cost some node its lease meanwhile. The model then judges that failover.
func (r round) withFullDisk(event func()) {
	ballast, err := os.Create(filepath.Join(r.victim.storeFolder(), "ballast"))
	if err != nil {
		r.t.Fatal(err)
	}
	var disk unix.Statfs_t
	if err := unix.Fstatfs(int(ballast.Fd()), &disk); err != nil {
		r.t.Fatal(err)
	}
	for _, i := range r.dice.Perm(len(r.load.sessions))[:4] {
		_, _ = r.victim.try("sessions", "move", r.load.sessions[i].id, r.victim.name) // It may be there already.
	}
	starts := r.incarnations()
	r.load.awaitProgress()
	before := r.load.judge().missing
	left := int64(r.dice.IntN(2)) * 30 << 20
	_ = unix.Fallocate(int(ballast.Fd()), 0, 0, int64(disk.Bavail)*disk.Bsize-left) // It takes what there is.
	event()
	r.load.awaitProgress()
	if err := os.Remove(ballast.Name()); err != nil {
		r.t.Fatal(err)
	}
	_ = ballast.Close() // Nothing was written.
	lost := r.load.judge().missing - before
	switch {
	case !maps.Equal(starts, r.incarnations()):
		r.t.Logf("a node has lost its lease beside the full disk, and %d answered calls are lost", lost)
	case lost > 0:
		r.t.Fatalf("%d answered calls are lost, although two nodes have room", lost)
	}
}

// incarnations waits until all nodes are up. A node's incarnation changes when it has been given up for dead.
func (r round) incarnations() map[string]uint64 {
	r.awaitVoters()
	all := map[string]uint64{}
	for _, n := range r.nodes[0].status().Nodes {
		all[n.ID] = n.Incarnation
	}
	return all
}

func (r round) fillDisk() {
	r.withFullDisk(func() { pause(r.t.Context(), r.someTime()) })
}

func (r round) reloadBesideFullDisk() {
	r.withFullDisk(func() { r.insist(r.victim, "reload") })
}

func (r round) deployBesideFullDisk() { r.withFullDisk(r.deploy) }

// deploy rolls out another version of the same pools.
func (r round) deploy() {
	folder := filepath.Join(r.dir, "app")
	if err := os.MkdirAll(folder, 0o700); err != nil {
		r.t.Fatal(err)
	}
	copyFile(r.t, filepath.Join(r.dir, "tally.py"), filepath.Join(folder, "tally.py"))
	copyFile(r.t, filepath.Join("testdata", "deployed.yaml"), filepath.Join(folder, "snakepit.yaml"))
	if err := os.WriteFile(filepath.Join(folder, "version"), fmt.Append(nil, r.dice.Uint64()), 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.eventually("a deploy", func() bool {
		limit := time.Duration(1+len(r.nodes)) * patience // All nodes try the version, and then each switches in turn.
		_, err := r.victim.tryFor(limit, "deploy", folder, fmt.Sprint("--protect-sessions=", r.isLong))
		if err != nil {
			r.t.Logf("a deploy on %s: %v", r.victim.name, err)
			pause(r.t.Context(), time.Second)
		}
		return err == nil
	})
}
