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
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestWorkersThatStopTogetherSaveTheSessionsWithUnsavedCallsFirst(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const (
		saved = 28 // well above the 16 that a stop takes at once
		other = "reload_pools: true\nsession_durability: async\ncheckpoint_interval: 1h\npool_size: 1\npools:\n  other: {adapter: lastwords.py}\n"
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

func TestCallThatOutlastsItsPoolTakesNoEarlierCallWithIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const other = "reload_pools: true\nsession_durability: async\ncheckpoint_interval: 1h\nshutdown_timeout: 200ms\npool_size: 1\npools:\n  other: {adapter: diary.py}\n"
	for name, c := range map[string]struct{ knobs, tool, session string }{
		"in the session":             {"cancel_grace: 20s", "wait", "ann"},
		"in its own worker":          {"cancel_grace: 20s, worker_per_session: true", "wait", "ann"},
		"a neighbour that is killed": {"cancel_grace: 1ms", "ignore_cancel", "bob"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			p.adapter(t, "diary.py")
			both := other + "  diary: {adapter: diary.py, " + c.knobs + "}\n"
			p.write(t, "host.yaml", both)
			client := dial(t, p.servePools(t, "--config", filepath.Join(p.dir, "host.yaml")))
			ann := diarist{t: t, client: client, session: "ann", options: []snakepit.CallOption{snakepit.Pool("diary")}}
			ann.add(1, 2)
			caller, ended := ann, make(chan error, 1)
			caller.session = c.session
			go func() {
				ended <- caller.try(c.tool, map[string]any{"begun": filepath.Join(p.dir, "begun"), "until": filepath.Join(p.dir, "never")})
			}()
			p.awaitFile(t, "begun")
			for _, text := range []string{other, both} {
				p.write(t, "host.yaml", text)
				if _, err := client.ReloadConfig(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if err := <-ended; errdefs.ReasonOf(err) != errdefs.Draining || !errdefs.MayHaveRun(err) || !strings.Contains(err.Error(), "was removed") {
				t.Errorf("the call has ended with %v", err)
			}
			ann.want(1, 2)
		})
	}
}
