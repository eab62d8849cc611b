//go:build integration

package integration_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/damage"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// damagedSessions have the entries 1, 2 and 3. The tests are short, unless SNAKEPIT_TEST_FAULTS asks for more.
var damagedSessions = []string{"ann", "bob", "cem"}

// usedDataDirs returns the files of a host with sessions, kept results and jobs, after a crash and after a stop.
func usedDataDirs(t *testing.T) (crashed, stopped string) {
	t.Helper()
	h := newPlace(t).diaryHost(t, "pool_size=1", "orphan_grace=0")
	for entry := 1; entry <= 3; entry++ {
		for _, id := range damagedSessions {
			h.session(t, id, snakepit.CallID(fmt.Sprint(id, entry))).add(entry)
		}
		if entry == 1 {
			h.stop(t, syscall.SIGTERM) // It leaves a snapshot.
			h.start(t)
		}
	}
	for id, plan := range map[string]snakepit.Plan{"done": {}, "waiting": {After: time.Hour}} {
		job, err := snakepit.Submit(t.Context(), h.client, "add", map[string]any{"entry": 7}, plan, snakepit.CallID(id), snakepit.Session("jobs"))
		if err == nil && id == "done" {
			err = job.Result(t.Context(), new(int))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	worker := h.session(t, "ann").read().PID
	h.stop(t, syscall.SIGKILL)
	eventually(t, "the killed host's worker lives", func() bool { _, lives := identify(worker); return !lives })
	crashed = t.TempDir()
	if err := os.CopyFS(crashed, os.DirFS(h.dataDir())); err != nil {
		t.Fatal(err)
	}
	h.start(t)
	h.session(t, "other").add(1)
	h.stop(t, syscall.SIGTERM)
	return crashed, h.dataDir()
}

// serveDamaged starts a host. If that refuses, it runs the command that the error names.
func serveDamaged(t *testing.T, p *place, data string, more ...string) (s *server, isAccepted bool) {
	t.Helper()
	args := []string{"--adapter", p.adapter(t, "diary.py"), "--data-dir", data, "--workers", "1", "--set", "orphan_grace=0"}
	args = append(args, more...)
	s, err := p.tryServe(t, args...)
	if err == nil {
		return s, false
	}
	if !strings.Contains(s.stderr.String(), "snakepit cluster recover --yes --data-dir "+data) {
		t.Fatalf("the host doesn't start, and names no way on:\n%s", s.stderr)
	}
	p.must(t, "cluster", "recover", "--yes", "--data-dir", data)
	return p.servePools(t, args...), true
}

func TestDamagedFileOfAHostGivesNoWrongAnswerAndNoUntoldLoss(t *testing.T) {
	t.Parallel()
	crashed, stopped := usedDataDirs(t)
	for seed := range damage.Count(t, 8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			data := filepath.Join(p.dir, "data")
			if err := errors.Join(os.Mkdir(data, 0o700), os.CopyFS(data, os.DirFS([]string{crashed, stopped}[seed/4%2]))); err != nil {
				t.Fatal(err)
			}
			t.Log(damage.Inflict(t, data, seed))
			s, isAccepted := serveDamaged(t, p, data)
			c := dial(t, s)
			status := func() string { return p.run(t, "status", "--data-dir", data).stdout }
			for _, id := range damagedSessions {
				got, err := snakepit.Call[remembered](t.Context(), c, "read", nil, snakepit.Session(id))
				switch {
				case err != nil:
					t.Logf("session %s fails: %v", id, err)
				case !slices.Equal(got.Entries, []int{1, 2, 3}[:min(len(got.Entries), 3)]) || got.Sum != len(got.Entries)*(len(got.Entries)+1)/2:
					t.Errorf("session %s has a wrong value: %+v", id, got)
				case len(got.Entries) == 3:
				case got.Loss == nil && (!isAccepted || len(got.Entries) > 0):
					t.Errorf("session %s isn't told of its loss: %+v", id, got)
				case !strings.Contains(status(), "take_loss"):
					t.Errorf("the status doesn't tell of a loss:\n%s", status())
				}
			}
			for _, id := range []string{"done", "waiting"} {
				job, err := snakepit.FindJob(t.Context(), c, id)
				count := 1
				if err == nil && id == "done" && job.State == snakepit.JobDone {
					err = job.Result(t.Context(), &count)
				}
				isGone := errdefs.ReasonOf(err) == errdefs.NotFound
				if count != 1 || (isGone && !strings.Contains(status(), "paused")) {
					t.Errorf("job %s gives %d (%v), and the status is:\n%s", id, count, err, status())
				}
			}
		})
	}
}

func TestHostThatHasLostItsRegistryNeedsConsent(t *testing.T) {
	t.Parallel()
	for name, alsoMissing := range map[string]string{"without checkpoints": "memory", "of an earlier version": "has-registry"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newPlace(t).diaryHost(t, "pool_size=1")
			h.session(t, "ann").add(1)
			if _, err := snakepit.Submit(t.Context(), h.client, "add", map[string]any{"entry": 7}, snakepit.Plan{After: time.Hour}); err != nil {
				t.Fatal(err)
			}
			h.stop(t, syscall.SIGTERM)
			if err := errors.Join(os.RemoveAll(filepath.Join(h.dataDir(), "registry")), os.RemoveAll(filepath.Join(h.dataDir(), alsoMissing))); err != nil {
				t.Fatal(err)
			}
			if _, isAccepted := serveDamaged(t, h.place, h.dataDir()); !isAccepted {
				t.Error("the host has begun a new registry unasked")
			}
			h.place.must(t, "jobs", "--data-dir", h.dataDir()) // It waits for the store.
			status := h.place.run(t, "status", "--data-dir", h.dataDir()).stdout
			if !strings.Contains(status, "all earlier sessions are lost") || !strings.Contains(status, "paused, because the registry was lost") {
				t.Errorf("the status doesn't tell of the loss:\n%s", status)
			}
		})
	}
}

func TestOnlyNodeThatHasLostItsRegistryNeedsConsent(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	data, listen := filepath.Join(p.dir, "data"), []string{"--cluster-listen", program.FreeAddress(t)}
	s, _ := serveDamaged(t, p, data, listen...)
	s.stop(t, syscall.SIGTERM)
	registry := filepath.Join(data, "registry")
	if err := errors.Join(os.RemoveAll(registry), os.MkdirAll(filepath.Join(registry, "lost+found"), 0o700)); err != nil {
		t.Fatal(err)
	}
	if _, isAccepted := serveDamaged(t, p, data, listen...); !isAccepted {
		t.Error("the node has founded a new cluster unasked")
	}
	if status := p.run(t, "status", "--data-dir", data).stdout; !strings.Contains(status, "all earlier sessions are lost") {
		t.Errorf("the status doesn't tell of the loss:\n%s", status)
	}
}

func TestUsersOwnFolderNamedMemoryIsNoSignOfALostRegistry(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	if err := os.MkdirAll(filepath.Join(data, "memory", "notes"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, isAccepted := serveDamaged(t, p, data); isAccepted {
		t.Error("a new data directory is refused")
	}
}

func TestDamagedFileOfANodeCostsThreeNodesNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	var nodes []*member
	var seats []seat
	for i := range 3 {
		seats = append(seats, seat{address: program.FreeAddress(t), machine: fmt.Sprint("n", i+1), adapter: p.adapter(t, "diary.py")})
		nodes = append(nodes, p.memberOn(t, seats[i].machine, seats[i], nodes[:min(i, 1)]...))
	}
	p.awaitThreeVoters(t)
	var entries []int
	for seed := range damage.Count(t, 6) {
		victim := seed % 3
		eventuallyWithin(t, time.Minute, "the cluster isn't whole", func() bool {
			return p.run(t, "cluster", "status", "--host", nodes[victim].Address).code == 0
		})
		session := fmt.Sprint("s", seed)
		entries = append(entries, seed)
		diaristOn(t, nodes[victim], session).add(seed, seed)
		nodes[victim].stop(t, []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}[seed/4%2])
		t.Log(seed, damage.Inflict(t, filepath.Join(p.dir, seats[victim].machine, []string{"registry", "registry", "memory"}[seed/3%3]), seed))
		nodes[victim] = p.memberOn(t, seats[victim].machine, seats[victim], nodes[(victim+1)%3])
		for _, entry := range entries[max(0, len(entries)-4):] {
			var got remembered
			c := diaristOn(t, nodes[victim], "").client
			eventuallyWithin(t, time.Minute, "a session doesn't answer", func() bool {
				return c.Call(t.Context(), "read", nil, &got, snakepit.Session(fmt.Sprint("s", entry)), snakepit.Idempotent()) == nil
			})
			if !slices.Equal(got.Entries, []int{entry, entry}) || got.Sum != 2*entry {
				t.Fatalf("session s%d has %+v", entry, got)
			}
		}
	}
}
