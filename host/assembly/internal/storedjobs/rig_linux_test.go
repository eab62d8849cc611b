package storedjobs_test

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/sqlite"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type args = map[string]any

// rig is a data directory on which hosts with real workers follow each other.
type rig struct {
	*assembly.Host

	t     *testing.T
	cfg   assembly.Config
	notes string
}

func newRig(t *testing.T, set ...string) *rig {
	t.Helper()
	python, _ := filepath.Abs("../../../../.venv/bin/python")
	r := &rig{t: t, notes: t.TempDir()}
	knobs := []string{"python=" + cmp.Or(os.Getenv("SNAKEPIT_TEST_PYTHON"), python), "env.NOTES=" + r.notes, "pool_size=2", "orphan_grace=1m"}
	r.cfg = assembly.Config{Adapter: "testdata/tools.py", DataDir: t.TempDir(), Serve: true, Jobs: sqlite.Driver(), Set: append(knobs, set...)}
	return r
}

func (r *rig) start() *rig {
	r.t.Helper()
	h, err := assembly.Start(r.t.Context(), r.cfg)
	r.must(err)
	r.Host = h
	r.t.Cleanup(func() {
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = h.Shutdown(ended) // A tool may still wait for its file.
	})
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) submit(c snakepit.Caller, tool string, in args, plan snakepit.Plan, opts ...snakepit.CallOption) *snakepit.Job {
	r.t.Helper()
	job, err := snakepit.Submit(r.t.Context(), c, tool, in, plan, opts...)
	r.must(err)
	return job
}

// work submits the tool work under an id.
func (r *rig) work(id string, opts ...snakepit.CallOption) *snakepit.Job {
	r.t.Helper()
	return r.submit(r, "work", args{"name": id}, snakepit.Plan{}, append(opts, snakepit.CallID(id))...)
}

func (r *rig) runsOf(id string) int {
	begun, _ := os.ReadFile(filepath.Join(r.notes, id+".begun"))
	return strings.Count(string(begun), "\n")
}

func (r *rig) awaitRun(id string) {
	r.t.Helper()
	r.until(id+" runs", func() bool { return r.runsOf(id) > 0 })
}

func (r *rig) finish(ids ...string) {
	r.t.Helper()
	for _, id := range ids {
		r.must(os.WriteFile(filepath.Join(r.notes, id+".go"), nil, 0o600))
	}
}

func (r *rig) until(what string, holds func() bool) {
	r.t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			r.t.Fatal("never: " + what)
		}
	}
}

func (r *rig) wantText(job *snakepit.Job, want string) {
	r.t.Helper()
	var got string
	if err := job.Result(r.t.Context(), &got); got != want || err != nil {
		r.t.Errorf("job %s gives %q, %v; want %q", job.ID, got, err, want)
	}
}

func (r *rig) wantError(err error, want errdefs.Reason, text string) {
	r.t.Helper()
	if errdefs.ReasonOf(err) != want || !strings.Contains(errdefs.Of(err).Message+errdefs.Of(err).Hint, text) {
		r.t.Errorf("%v; want %s with %q", err, want, text)
	}
}

func (r *rig) ids(c snakepit.Caller) string {
	r.t.Helper()
	var all []string
	for job, err := range snakepit.Jobs(r.t.Context(), c, snakepit.JobFilter{}) {
		r.must(err)
		all = append(all, job.ID)
	}
	return strings.Join(all, " ")
}

func (r *rig) dial(address string, opts ...client.Option) *client.Client {
	r.t.Helper()
	c, err := client.Dial(r.t.Context(), address, opts...)
	r.must(err)
	r.t.Cleanup(func() { _ = c.Close() })
	return c
}

func (r *rig) dialAs(token access.Token) *client.Client {
	r.t.Helper()
	secret, err := access.Create(filepath.Join(r.cfg.DataDir, access.Folder), token)
	r.must(err)
	return r.dial(strings.TrimPrefix(r.URL(), "http://"), client.WithToken(secret))
}
