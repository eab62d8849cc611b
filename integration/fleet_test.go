//go:build integration && linux

package integration_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// fleet is a cluster from one file, whose sync sessions are called over HTTP. SNAKEPIT_TEST_ROUNDS is the number of
// sessions, which have 4.2 MiB each.
type fleet struct {
	*place

	t        *testing.T
	adapter  string
	token    string
	settings []string
	machines []*fleetMachine
	counts   []int // the last answer of each session
}

type fleetMachine struct {
	name, zone, address, web string

	host *server
}

// newFleet starts a node for each letter of zones, which is its zone unless it's "-", and fills the sessions.
func newFleet(t *testing.T, zones string, settings ...string) *fleet {
	t.Helper()
	return newFleetOf(t, zones, program.Rounds(12), 4400000, settings...)
}

// newFleetOf is newFleet with so many sessions of size bytes.
func newFleetOf(t *testing.T, zones string, sessions, size int, settings ...string) *fleet {
	t.Helper()
	f := &fleet{place: newPlace(t), t: t, counts: make([]int, sessions)}
	secret := filepath.Join(f.dir, "secret")
	f.check(os.WriteFile(secret, []byte(rand.Text()+rand.Text()), 0o600))
	f.adapter = f.place.adapter(t, "ballast.py")
	var join []string
	for i, zone := range strings.Split(zones, "") {
		m := &fleetMachine{name: fmt.Sprint("n", i+1), zone: strings.Trim(zone, "-"), address: program.FreeAddress(t), web: program.FreeAddress(t)}
		f.machines, join = append(f.machines, m), append(join, m.address)
	}
	f.settings = append([]string{
		"session_durability=sync", "pool_size=1", "orphan_grace=0s", "timing=slow", "cluster_secret_file=" + secret,
		"join=" + strings.Join(join, ","), fmt.Sprint("bootstrap_expect=", len(zones)),
	}, settings...)
	var starting sync.WaitGroup
	for _, m := range f.machines {
		starting.Go(func() { f.start(m) })
	}
	starting.Wait()
	f.token = strings.TrimSpace(f.must(t, "token", "create", "shop", "--data-dir", filepath.Join(f.dir, "n1")))
	var filling errgroup.Group
	filling.SetLimit(len(zones))
	for i := range f.counts {
		filling.Go(func() error {
			_, _, err := f.callAnywhere(i, "fill", fmt.Sprintf(`{"size": %d}`, size))
			return err
		})
	}
	f.check(filling.Wait())
	return f
}

func (f *fleet) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) start(m *fleetMachine, more ...string) {
	args := []string{"--data-dir", filepath.Join(f.dir, m.name), "--cluster-listen", m.address}
	for _, knob := range slices.Concat(f.settings, more, []string{"node=" + m.name, "machine_id=" + m.name, "zone=" + m.zone, "http_listen=" + m.web}) {
		args = append(args, "--set", knob)
	}
	m.host = f.serve(f.t, f.adapter, args...)
}

// destroy ends machines at the same moment, and deletes their disks.
func (f *fleet) destroy(how syscall.Signal, machines ...*fleetMachine) {
	var ending sync.WaitGroup
	for _, m := range machines {
		ending.Go(func() { m.host.stop(f.t, how) })
	}
	ending.Wait()
	for _, m := range machines {
		eventually(f.t, "the disk stays", func() bool { return os.RemoveAll(filepath.Join(f.dir, m.name)) == nil })
	}
}

func (f *fleet) on(m *fleetMachine, args ...string) outcome {
	return f.run(f.t, append(args, "--data-dir", filepath.Join(f.dir, m.name))...)
}

type fleetStatus struct {
	Nodes []struct {
		Name, Status, Drain string
		Voter, Leader       bool
		Sessions, Copies    int
	}
	Survives struct {
		Nodes int
		Zone  bool
	}
	Memory struct {
		Sessions, Unsaved int
		Wanted            int `json:"wanted_copies"`
		Fewest            int `json:"fewest_copies"`
	}
}

func (f *fleet) status(m *fleetMachine) fleetStatus {
	return decode[fleetStatus](f.t, f.on(m, "cluster", "status", "-o", "json").stdout)
}

// await has the patience that the repair of gigabytes needs.
func (f *fleet) await(what string, fact func() bool) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*time.Minute+time.Duration(len(f.counts))*time.Second)
	defer cancel()
	for !fact() {
		if !sleep.For(ctx, 200*time.Millisecond) {
			f.t.Fatalf("waited in vain until %s:\n%s", what, f.on(f.machines[0], "cluster", "status").stdout)
		}
	}
}

// request fails unless the answer has the status 200.
func (f *fleet) request(m *fleetMachine, method, path, body string, header http.Header) (string, error) {
	r, err := http.NewRequestWithContext(f.t.Context(), method, "http://"+m.web+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	maps.Copy(r.Header, header)
	r.Close = true
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s on %s: %s", response.Status, m.web, answer)
	}
	return strings.TrimSpace(string(answer)), err
}

func (f *fleet) passes(m *fleetMachine, probe string) bool {
	_, err := f.request(m, http.MethodGet, probe, "", nil)
	return err == nil
}

// callAnywhere calls a session through the nodes that are ready. Each of the failures may have run.
func (f *fleet) callAnywhere(session int, tool, body string) (answer string, failures int, err error) {
	header := http.Header{"Snakepit-Session": {fmt.Sprint("s", session)}, "Content-Type": {"application/json"}, "Authorization": {"Bearer " + f.token}}
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*time.Minute)
	defer cancel()
	for i := session; sleep.For(ctx, 20*time.Millisecond); i++ {
		m := f.machines[i%len(f.machines)]
		if !f.passes(m, "/readyz") {
			continue
		}
		if answer, err = f.request(m, http.MethodPost, "/v1/tools/"+tool, body, header); err == nil {
			return answer, failures, nil
		}
		failures++
	}
	return "", failures, errors.Join(ctx.Err(), err)
}

// count fails if a session lacks an answered call.
func (f *fleet) count(session int) error {
	answer, failures, err := f.callAnywhere(session, "count", "{}")
	if err != nil {
		return err
	}
	got, _ := strconv.Atoi(answer)
	if last := f.counts[session]; got <= last || got > last+1+failures {
		return fmt.Errorf("session %d counts %s after %d and %d failures", session, answer, last, failures)
	}
	f.counts[session] = got
	return nil
}

// underCalls keeps a quarter of the sessions busy during an event, and then checks them all. Only the repair copies the others.
func (f *fleet) underCalls(event func()) {
	f.t.Helper()
	const callers = 3
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	var calling errgroup.Group
	for caller := range callers {
		calling.Go(func() (err error) {
			for err == nil && ctx.Err() == nil {
				for i := caller; i < len(f.counts)/4 && err == nil && ctx.Err() == nil; i += callers {
					err = f.count(i) //nolint:contextcheck // a call that has begun must end, so that its answer counts
				}
			}
			return err
		})
	}
	event()
	cancel()
	f.check(calling.Wait())
	calling.SetLimit(callers)
	for i := range f.counts {
		calling.Go(func() error { return f.count(i) })
	}
	f.check(calling.Wait())
	calls := 0
	for _, count := range f.counts {
		calls += count
	}
	f.t.Logf("%d sessions have all their %d calls", len(f.counts), calls)
}
