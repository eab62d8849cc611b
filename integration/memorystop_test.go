//go:build integration

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
)

func TestWorkersThatStopTogetherSaveTheSessionsWithUnsavedCallsFirst(t *testing.T) {
	t.Parallel()
	const (
		saved = 28 // well above the 16 that a stop takes at once
		other = "reload_pools: true\ncheckpoint_interval: 1h\npool_size: 1\npools:\n  other: {adapter: lastwords.py}\n"
	)
	unsaved := []string{"u0", "u1", "u2", "u3", "u4", "u5", "u6", "u7"}
	for _, cause := range []string{"stop", "removal"} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			p.adapter(t, "lastwords.py")
			p.write(t, "host.yaml", other+"  own: {adapter: lastwords.py, worker_per_session: true}\n")
			s := p.servePools(t, "--config", filepath.Join(p.dir, "host.yaml"), "--data-dir", filepath.Join(p.dir, "data"))
			c := dial(t, s)
			note := func(id string) diarist {
				d := diarist{t: t, client: c, session: id, options: []snakepit.CallOption{snakepit.Pool("own")}}
				d.do("note", map[string]any{"unsaved": unsaved})
				return d
			}
			for i := range saved {
				note(fmt.Sprint("s", i)).copyTo(fmt.Sprint("copy", i)) // A copy takes a checkpoint.
			}
			for _, id := range unsaved {
				note(id)
			}
			stopping := filepath.Join(p.dir, "stopping")
			if err := os.Mkdir(stopping, 0o700); err != nil {
				t.Fatal(err)
			}
			if cause == "removal" {
				p.write(t, "host.yaml", other)
				if _, err := c.ReloadConfig(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			s.stop(t, syscall.SIGTERM)
			begun, err := os.ReadDir(stopping)
			if err != nil || len(begun) != saved+len(unsaved) || strings.Contains(s.stderr.String(), "without the last checkpoints") {
				t.Errorf("%d checkpoints have begun (%v):\n%s", len(begun), err, s.stderr)
			}
		})
	}
}
