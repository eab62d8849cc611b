//go:build integration && linux

package deploys_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// jobHost has a tool that runs until the file gate exists.
func (s *site) jobHost(args ...string) *node {
	s.Helper()
	s.write("tools.py", fmt.Sprintf(`import os, time
from snakepit import tool

@tool
def shout(word: str) -> str:
    while not os.path.exists(%q):
        time.sleep(0.01)
    return word.upper()
`, filepath.Join(s.dir, "gate")))
	return s.host("h", append([]string{"tools.py"}, args...)...)
}

// awaitBackupFile returns the path of a scheduled backup that has begun after the call.
func (s *site) awaitBackupFile() string {
	s.Helper()
	newest := func() string {
		whole := slices.DeleteFunc(s.glob("backups/*"), func(path string) bool { return strings.Contains(path, ".new-") })
		return slices.Max(append(whole, ""))
	}
	for range 2 {
		before := newest()
		s.eventually("a backup is written", func() bool { return newest() > before })
	}
	return newest()
}

func TestRestoredJobsArePausedUntilTheyAreResumed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, kind := range []string{"command", "backup_dir", "bucket"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s, backup := newSite(t), "shop.backup"
			if kind == "bucket" {
				s.startS3()
				backup = bucketURL
			}
			h := s.jobHost("--set=backup_dir="+filepath.Join(s.dir, "backups"), "--set=backup_interval=1s", "--set=backup_keep=100")
			h.want("submit shout word=milk --id first --session ann", "exit 0")
			h.want("submit shout word=tea --id second --session ann", "exit 0")
			h.wantSoon("jobs show first", "running")
			if kind == "backup_dir" {
				backup = s.awaitBackupFile()
			} else {
				h.want("cluster backup "+backup, "exit 0")
			}
			s.write("gate", "")
			h.want("submit shout word=cake --id later --session ann", "exit 0")
			h.want("result later", "exit 0…CAKE")
			h.want("sessions restore "+backup, "exit 0")
			h.want("jobs show later", "exit 0…done")
			h.want("status", "exit 0…!paused")
			h.stop()

			h.want("cluster restore "+backup, "exit 0…stored-jobs.old-1…restored and paused")
			h.start()
			h.want("status", "paused")
			h.want("jobs show later", "exit 1")
			h.want("call shout word=jam", "exit 0…JAM")
			h.want("jobs show second", "exit 0…queued")
			h.want("jobs resume", "exit 0")
			h.want("result second", "exit 0…TEA")
			h.want("result first", "exit 1…outcome_unknown")
			h.want("status", "exit 0…!paused")
		})
	}
}

func TestBackupWithoutJobsHasTheOldFormatAndLeavesAStorePaused(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	h := s.jobHost()
	h.want("cluster backup --memory=false before", "exit 0")
	h.want("submit shout word=tea --id later --after 1h", "exit 0")
	h.want("cluster backup after", "exit 0")
	h.stop()
	before, err := os.ReadFile(filepath.Join(s.dir, "before"))
	s.check(err)
	s.has(string(before), "snakepit registry backup\n"+`{"format":1,…!jobs`)
	after, err := os.ReadFile(filepath.Join(s.dir, "after"))
	s.check(err)
	s.write("cut", string(after[:len(after)-1]))

	h.want("cluster restore cut", "exit 1…damaged")
	if left := slices.Concat(s.glob("h/*.old-*"), s.glob("h/.[rs]*")); len(left) > 0 {
		t.Errorf("a damaged backup has left %v", left)
	}
	h.want("cluster restore before", "exit 0…!jobs.old")
	h.start()
	h.want("status", "paused")
	h.want("jobs show later", "exit 0…queued")
}

func TestBackupBesideDamagedJobsIsPartialAndItsRestoreSaysSo(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("gate", "")
	h := s.jobHost()
	h.want("call shout word=jam --session ann", "exit 0…JAM")
	h.want("submit shout word=tea --id later --after 1h", "exit 0")
	h.stop()
	store := filepath.Join(s.dir, "h", "stored-jobs")
	content, err := os.ReadFile(filepath.Join(store, "jobs.db"))
	s.check(err)
	const page = 4096
	clear(content[3*page : 4*page])
	s.check(os.WriteFile(filepath.Join(store, "jobs.db"), content, 0o600))

	h.start()
	h.want("cluster backup shop", "exit 1…shop.partial…lacks the stored jobs…damaged")
	h.want("sessions restore shop.partial", "exit 0…kept=1")
	h.stop()
	s.check(os.RemoveAll(filepath.Join(s.dir, "h")))
	h.want("cluster restore shop.partial", "exit 0…stored jobs are missing")
	h.start()
	h.want("sessions", "exit 0…ann")
}
