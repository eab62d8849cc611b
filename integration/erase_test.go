//go:build integration && linux

package integration_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// secretOf is the text that a customer's session stores. It doesn't contain the session's id.
func secretOf(session string) string { return "card-of-" + strings.ToUpper(session) + ";" }

// storeCustomer gives a session state, small and large checkpoints, a patch, a kept result, and jobs that are done, failed and queued.
func storeCustomer(t *testing.T, c *client.Client, session string) {
	t.Helper()
	ctx, own, text := t.Context(), snakepit.Session(session), secretOf(session)
	for i, times := range []int{1, 100_000, 1} {
		id := snakepit.CallID(fmt.Sprint(session, "-", i))
		if err := c.Call(ctx, "remember", map[string]any{"text": text, "times": times}, nil, own, id); err != nil {
			t.Fatal(err)
		}
	}
	for tool, want := range map[string]errdefs.Reason{"remember": "", "refuse": errdefs.PythonException} {
		job, err := snakepit.Submit(ctx, c, tool, map[string]any{"text": text}, snakepit.Plan{Attempts: 1}, own)
		if err == nil {
			err = job.Result(ctx, nil)
		}
		if errdefs.ReasonOf(err) != want {
			t.Fatalf("the job of %s: %v", tool, err)
		}
	}
	if _, err := snakepit.Submit(ctx, c, "remember", map[string]any{"text": text}, snakepit.Plan{After: time.Hour}, own); err != nil {
		t.Fatal(err)
	}
}

// filesWith lists the files of a data directory that have one of some texts, except for logs.
func filesWith(t *testing.T, dataDir string, texts ...string) (found []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(dataDir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() || strings.HasPrefix(name, "logs/") || name == "audit.log" {
			return nil //nolint:nilerr // The host runs, and may remove a file meanwhile.
		}
		content, _ := os.ReadFile(filepath.Join(dataDir, name))
		if slices.ContainsFunc(texts, func(text string) bool { return bytes.Contains(content, []byte(text)) }) {
			found = append(found, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func wantNoFileWith(t *testing.T, dataDir string, texts ...string) {
	t.Helper()
	if found := filesWith(t, dataDir, texts...); len(found) > 0 {
		t.Errorf("%s still has one of %q in %q", filepath.Base(dataDir), texts, found)
	}
}

// wantWholeCustomer checks what storeCustomer has stored.
func wantWholeCustomer(t *testing.T, c *client.Client, session string) {
	t.Helper()
	var texts, jobs int
	if err := c.Call(t.Context(), "recall", nil, &texts, snakepit.Session(session)); err != nil || texts != 4 {
		t.Errorf("%s remembers %d texts: %v", session, texts, err)
	}
	for _, err := range snakepit.Jobs(t.Context(), c, snakepit.JobFilter{Session: session}) {
		if err != nil {
			t.Fatal(err)
		}
		jobs++
	}
	if jobs != 3 {
		t.Errorf("%s has %d jobs", session, jobs)
	}
}

func TestErasureLeavesNoByteOnASingleHost(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	start := func() (*server, *client.Client) {
		s := p.serve(t, p.adapter(t, "customers.py"), append(knobs("results_on_disk=true"), "--workers", "1", "--data-dir", data)...)
		c, err := client.Dial(t.Context(), decode[struct{ Socket string }](t, p.shell(t, "cat "+quote(filepath.Join(data, "host.json")))).Socket)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return s, c
	}
	host, c := start()
	for _, session := range []string{"ann@shop", "bob@shop", "eve@shop"} {
		storeCustomer(t, c, session)
	}
	if err := c.Call(t.Context(), "crash", nil, nil, snakepit.Session("ann@shop")); errdefs.ReasonOf(err) != errdefs.WorkerCrashed {
		t.Fatal(err)
	}
	eventually(t, "the crash has a report", func() bool { return len(filesWith(t, filepath.Join(data, "crashes"), "ann@shop")) > 0 })
	p.must(t, "sessions", "close", "eve@shop", "--data-dir", data)
	before := strings.Join(filesWith(t, data, secretOf("ann@shop")), " ")
	for _, place := range []string{"registry/", "memory/", "results/", "stored-jobs/"} {
		if !strings.Contains(before, place) {
			t.Errorf("the test has put nothing into %s, only into %s", place, before)
		}
	}

	o := p.run(t, "sessions", "close", "ann@shop", "eve@shop", "--erase", "--data-dir", data)
	if o.code != 0 || o.stdout != "erased session=ann@shop\nerased session=eve@shop\n" || !strings.Contains(o.stderr, "check their names: eve@shop") {
		t.Fatalf("%+v", o)
	}
	wantNoFileWith(t, data, secretOf("ann@shop"), secretOf("eve@shop"), "ann@shop", "eve@shop")
	args := map[string]any{"text": secretOf("ann@shop"), "times": 1}
	err := c.Call(t.Context(), "remember", args, nil, snakepit.Session("ann@shop"), snakepit.CallID("ann@shop-0"))
	if errdefs.ReasonOf(err) != errdefs.OutcomeUnknown {
		t.Errorf("the repetition of an erased call: %v", err)
	}

	host.stop(t, syscall.SIGKILL)
	_, c = start()
	wantWholeCustomer(t, c, "bob@shop")
}

func TestErasedResultIsNotTakenBackFromItsWorker(t *testing.T) {
	t.Parallel()
	for _, knob := range []string{"results_on_disk=true", "results_on_disk=false"} {
		t.Run(knob, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			data := filepath.Join(p.dir, "data")
			start := func() *server {
				return p.serve(t, p.adapter(t, "customers.py"), append(knobs(knob), "--workers", "1", "--data-dir", data)...)
			}
			host := start()
			c, err := client.Dial(t.Context(), decode[struct{ Socket string }](t, p.shell(t, "cat "+quote(filepath.Join(data, "host.json")))).Socket)
			if err != nil {
				t.Fatal(err)
			}
			for _, session := range []string{"ann", "bob"} {
				args := map[string]any{"text": secretOf(session), "times": 1}
				if err := c.Call(t.Context(), "remember", args, nil, snakepit.Session(session), snakepit.CallID(session+"-1")); err != nil {
					t.Fatal(err)
				}
			}
			_ = c.Close()
			p.must(t, "sessions", "close", "ann", "--erase", "--data-dir", data)

			host.stop(t, syscall.SIGKILL)
			start()
			p.must(t, "result", "bob-1", "--data-dir", data)
			if o := p.run(t, "result", "ann-1", "--data-dir", data); o.code == 0 || !strings.Contains(o.stderr, "erased") {
				t.Errorf("the erased result: %+v", o)
			}
			wantNoFileWith(t, data, secretOf("ann"))
		})
	}
}

func TestErasureByHTTPReachesOnlyOwnSessionsAndNamesFilesThatWereSetAside(t *testing.T) {
	t.Parallel()
	d := choreDoors(t)
	shop, other := d.token(t, "shop"), d.token(t, "other")
	const erase = `POST /v1/erasures {"sessions": ["ann"]}`
	d.want(t, shop, `POST /v1/jobs {"tool": "user", "id": "j", "session": "ann", "after": "1h"}`, "", "202")
	d.want(t, other, erase, "", `200 application/json {"pending_nodes":[]}`)
	d.want(t, shop, "GET /v1/jobs/j", "", "202")
	d.want(t, shop, `POST /v1/erasures {"sessions": []}`, "", "422")
	d.want(t, shop, `POST /v1/erasures {"sessions": [`+strings.Repeat(`"a",`, 1000)+`"a"]}`, "", "422")

	aside := filepath.Join(d.dataDir(), "registry", "raft.db.torn-1")
	if err := os.WriteFile(aside, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d.wantFailure(t, "delete registry/raft.db.torn-1", "sessions", "close", "shop/ann", "--erase")
	d.want(t, shop, erase, "", `500…need an operator…"reason":"conflict"…!torn`)
	d.wantOutput(t, "status", "may still have data of erased sessions")
	if err := os.Remove(aside); err != nil {
		t.Fatal(err)
	}
	d.want(t, shop, erase, "", "200")
	d.want(t, shop, "GET /v1/jobs/j", "", "404")
}

// customerCluster starts three nodes with PostgreSQL, and returns a function that dumps the database.
func (p *place) customerCluster(t *testing.T) (nodes []*member, at seat, dump func() string) {
	t.Helper()
	url := testpostgres.Start(t).URL()
	settings := []string{"job_database=" + url, "results_on_disk=true", "timing=wan"}
	at = seat{adapter: p.adapter(t, "customers.py"), more: knobs(settings...)}
	return p.clusterOf(t, at.adapter, settings...), at, func() string {
		out, err := exec.CommandContext(t.Context(), "pg_dump", url).Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
}

// isInDump also finds a text in a column of bytes, which a dump has in hexadecimal digits.
func isInDump(dump, text string) bool {
	return strings.Contains(dump, text) || strings.Contains(dump, fmt.Sprintf("%x", text))
}

func TestErasureLeavesNoByteOnThreeNodesAlsoIfOneWasDown(t *testing.T) {
	slow.System(t)
	p := newPlace(t)
	nodes, at, dump := p.customerCluster(t)
	dirs := []string{filepath.Join(p.dir, "n1"), filepath.Join(p.dir, "n2"), filepath.Join(p.dir, "n3")}
	c := diaristOn(t, nodes[0], "").client
	for _, session := range []string{"ann@shop", "bob@shop"} {
		storeCustomer(t, c, session)
	}
	storeCustomer(t, diaristOn(t, nodes[2], "").client, "eve@shop")
	for _, dir := range dirs {
		eventually(t, "each node has the bytes", func() bool { return len(filesWith(t, dir, secretOf("ann@shop"))) > 0 })
	}
	if !isInDump(dump(), secretOf("ann@shop")) {
		t.Fatal("the search finds nothing in the database")
	}

	if pending, err := c.EraseSessions(t.Context(), "ann@shop"); err != nil || len(pending) > 0 {
		t.Fatal(pending, err)
	}
	for _, dir := range dirs {
		wantNoFileWith(t, dir, secretOf("ann@shop"), "ann@shop")
	}

	nodes[2].stop(t, syscall.SIGKILL)
	if pending, err := c.EraseSessions(t.Context(), "eve@shop"); err != nil || len(pending) != 1 {
		t.Fatal(pending, err)
	}
	wantNoFileWith(t, dirs[0], secretOf("eve@shop"))
	wantNoFileWith(t, dirs[1], secretOf("eve@shop"))
	if len(filesWith(t, dirs[2], secretOf("eve@shop"))) == 0 {
		t.Fatal("the node that is down has nothing to erase")
	}
	at.address, at.machine = nodes[2].Address, "n3"
	p.memberOn(t, "n3", at, nodes[0])
	for _, dir := range dirs {
		eventually(t, "the bytes and the name are gone", func() bool { return len(filesWith(t, dir, secretOf("eve@shop"), "eve@shop")) == 0 })
	}

	left := dump()
	for _, text := range []string{secretOf("ann@shop"), secretOf("eve@shop"), "ann@shop", "eve@shop"} {
		if isInDump(left, text) {
			t.Errorf("the database still has %q", text)
		}
	}
	wantWholeCustomer(t, c, "bob@shop")
}

// TestThousandSessionsAreErasedBesideCalls logs the figures of docs/performance.md.
func TestThousandSessionsAreErasedBesideCalls(t *testing.T) {
	slow.System(t)
	p := newPlace(t)
	nodes, _, dump := p.customerCluster(t)
	c, ctx := diaristOn(t, nodes[0], "").client, t.Context()
	const secret = "card-of-a-customer"
	var sessions []string
	var filling, callers errgroup.Group
	filling.SetLimit(16)
	for i := range 1000 {
		session := "customer-" + strconv.Itoa(i)
		sessions = append(sessions, session)
		filling.Go(func() error {
			job, err := snakepit.Submit(ctx, c, "remember", map[string]any{"text": secret}, snakepit.Plan{}, snakepit.Session(session))
			if err != nil {
				return err
			}
			return job.Result(ctx, nil)
		})
	}
	if err := filling.Wait(); err != nil {
		t.Fatal(err)
	}

	var isOver atomic.Bool
	var longest [2]time.Duration
	for i, call := range []func() error{
		func() error { return c.Call(ctx, "ping", nil, nil) },
		func() error {
			return c.Call(ctx, "remember", map[string]any{"text": "x"}, nil, snakepit.Session("stays"))
		},
	} {
		callers.Go(func() (err error) {
			for err == nil && !isOver.Load() {
				began := time.Now()
				err = call()
				longest[i] = max(longest[i], time.Since(began))
			}
			return err
		})
	}
	began := time.Now()
	o := p.run(t, slices.Concat([]string{"sessions", "close", "--erase", "--host", nodes[1].Address}, sessions)...)
	took := time.Since(began)
	isOver.Store(true)
	if err := callers.Wait(); err != nil || o.code != 0 {
		t.Fatal(err, o.stderr)
	}
	t.Logf("the erasure took %s; the longest plain call %s, and the longest call of a session %s", took, longest[0], longest[1])
	for _, node := range []string{"n1", "n2", "n3"} {
		wantNoFileWith(t, filepath.Join(p.dir, node), secret, "customer-")
	}
	if left := dump(); isInDump(left, secret) || isInDump(left, "customer-") {
		t.Error("the database still has a customer")
	}
}
