package datadir_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
)

func TestOnlyTheOldestLogsOfEndedWorkersAreRemoved(t *testing.T) {
	t.Parallel()
	for limit, c := range map[string]struct {
		size int64
		step time.Duration
		kept int
	}{"age": {1, 7 * 24 * time.Hour, 5}, "bytes": {4 << 20, time.Second, 64}, "files": {1, time.Second, 1000}} {
		dir, stays := t.TempDir(), map[string]bool{}
		write := func(name string, age time.Duration) {
			path, then := filepath.Join(dir, name), time.Now().Add(-age)
			if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, c.size), os.Chtimes(path, then, then)); err != nil {
				t.Fatal(err)
			}
		}
		for _, name := range []string{"shim.log", "notes.log", "host-20260131.log", "host-20260131-0300.log", "build-0123abcd.log", "live-0123abcd-1.log", "live-0123abcd-1.log.1"} {
			write(name, 1000*time.Hour)
			stays[name] = true
		}
		for i := range c.kept + 3 {
			name := fmt.Sprintf("ml-0123abcd-%d.log", i)
			write(name, time.Duration(i)*c.step)
			stays[name] = i < c.kept
		}
		datadir.PruneLogs(dir, func() (map[string]bool, error) { return map[string]bool{"live-0123abcd-1": true}, nil })
		for name, want := range stays {
			if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
				t.Errorf("%s: %s: %v", limit, name, err)
			}
		}
	}
}
