//go:build integration && linux

package deploys_test

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// SNAKEPIT_TEST_MIB is the memory of all sessions. 2,048 MiB are in 500 sessions.
func TestEverySessionAnswersFromTheBucket(t *testing.T) {
	slow.Test(t)
	s := newSite(t)
	store := s.startS3()
	mib, err := strconv.Atoi(cmp.Or(os.Getenv("SNAKEPIT_TEST_MIB"), "205"))
	s.check(err)
	total, digests := mib<<20, make([]string, mib*500/2048)
	nodes := s.threeNodes("--set=backup_keep=1")
	nodes[0].want("deploy "+s.memoryCode(), "exit 0")
	for i := range digests {
		digests[i] = nodes[i%3].fill(fmt.Sprint("s", i), fmt.Sprint("seed=", i), fmt.Sprint("size=", total/len(digests)))
	}
	backUp := func(n *node) (percent float64) {
		store.uploaded.Store(0)
		began := time.Now()
		more := growthOfMemory(nodes, func() {
			n.want("cluster backup "+bucketURL, fmt.Sprintf("exit 0…100%%…with_memory=%d\n", len(digests)))
		})
		percent = 100 * float64(store.uploaded.Load()) / float64(total)
		t.Logf("a backup of %d MiB uploads %.2f %% in %.1f s, and a node needs %d MiB more", mib, percent, time.Since(began).Seconds(), more)
		if more >= 200 {
			t.Error("want less than 200 MiB")
		}
		return percent
	}
	backUp(nodes[0])

	changed := max(1, len(digests)/25) // each by about a MiB, across the border of two chunks
	for i := range changed {
		digests[i] = nodes[0].fill(fmt.Sprint("s", i), fmt.Sprint("seed=", total+i), fmt.Sprint("size=", total/100/changed), "at=500000")
	}
	if backUp(nodes[1]) >= 3 {
		t.Error("want less than 3 % after a change of 1 %")
	}

	for _, n := range nodes {
		n.loseDisk()
	}
	s.check(os.RemoveAll(s.dir + "/app"))
	began := time.Now()
	nodes[0].want("cluster restore "+bucketURL, fmt.Sprintf("exit 0…100%%…sessions=%d\n…!empty", len(digests)))
	t.Logf("the restore takes %.1f s", time.Since(began).Seconds())
	nodes = s.threeNodes()
	for i, digest := range digests {
		nodes[i%3].want(fmt.Sprint("call digest --session s", i), "exit 0\n"+digest)
	}
	if backUp(nodes[2]) >= 3 {
		t.Error("want the restored cluster to use the chunks that the bucket has")
	}
}

// growthOfMemory is the most MiB by which a node's peak of resident memory during work exceeds its memory before.
func growthOfMemory(nodes []*node, work func()) (most int) {
	var before []int
	for _, n := range nodes {
		n.check(os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", n.cmd.Process.Pid), []byte("5"), 0)) // resets the peak
		before = append(before, n.peakMiB())
	}
	work()
	for i, n := range nodes {
		most = max(most, n.peakMiB()-before[i])
	}
	return most
}

func (n *node) peakMiB() int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.cmd.Process.Pid))
	n.check(err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kib, err := strconv.Atoi(strings.Fields(rest)[0])
	n.check(err)
	return kib >> 10
}
