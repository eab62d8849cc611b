//go:build integration

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestStopSavesTheSessionsWithUnsavedCallsFirst(t *testing.T) {
	t.Parallel()
	const saved = 18 // more than a stop takes at once
	p := newPlace(t)
	s := p.serve(t, p.adapter(t, "lastwords.py"), "--data-dir", filepath.Join(p.dir, "data"),
		"--set", "worker_per_session=true", "--set", "checkpoint_interval=1h")
	client := dial(t, s)
	unsaved := []string{"u0", "u1", "u2", "u3", "u4", "u5", "u6", "u7"}
	note := func(id string) diarist {
		d := diarist{t: t, client: client, session: id}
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
	s.stop(t, syscall.SIGTERM)
	begun, err := os.ReadDir(stopping)
	if err != nil || len(begun) != saved+len(unsaved) || strings.Contains(s.stderr.String(), "without the last checkpoints") {
		t.Errorf("%d checkpoints have begun (%v):\n%s", len(begun), err, s.stderr)
	}
}
