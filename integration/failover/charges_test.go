//go:build integration && linux

package failover_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// chargeSite is a site with charges.py. Its nodes are called by their sockets, which no cut reaches.
func chargeSite(tb testing.TB, knobs ...string) *site {
	tb.Helper()
	s := newSite(tb)
	s.adapter = filepath.Join(s.dir, "charges.py")
	source, err := os.ReadFile("testdata/charges.py")
	if err == nil {
		err = os.WriteFile(s.adapter, source, 0o600)
	}
	if err != nil {
		tb.Fatal(err)
	}
	for _, n := range s.nodes {
		n.set = append([]string{"socket=" + n.data + ".sock"}, knobs...)
	}
	return s
}

func (s *site) clients() (all []*client.Client) {
	for _, n := range s.nodes {
		c, err := client.Dial(s.t.Context(), n.data+".sock")
		if err != nil {
			s.t.Fatal(err)
		}
		s.t.Cleanup(func() { _ = c.Close() })
		all = append(all, c)
	}
	return all
}

// charge is one id, and all that its callers were told.
type charge struct {
	id, session string
	seconds     float64

	mu          sync.Mutex
	receipts    []string
	errs        []error
	lostInSpite bool // a repeat got outcome_unknown, and no worker had died with the call
}

// charges sends each id to all nodes at once, and once more a little later.
type charges struct {
	site    *site
	clients []*client.Client
	done    atomic.Int64 // ids that have given a receipt
	stop    func()

	mu  sync.Mutex
	all []*charge
}

const chargers = 8

func (s *site) startCharges(seed uint64) *charges {
	c := &charges{site: s, clients: s.clients()}
	ctx, cancel := context.WithCancel(s.t.Context())
	var calling sync.WaitGroup
	c.stop = func() {
		cancel()
		calling.Wait()
	}
	s.t.Cleanup(c.stop)
	for caller := range uint64(chargers) {
		dice := rand.New(rand.NewPCG(seed, caller))
		calling.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				one := &charge{id: fmt.Sprint(seed, "-", caller, "-", n), seconds: dice.Float64() / 10}
				if caller%2 == 0 {
					one.session = fmt.Sprint("s", caller)
				}
				c.sendToAll(one) //nolint:contextcheck // the end of the load cancels no call
				later, to := time.Duration(dice.Int64N(int64(3*time.Second))), c.clients[dice.IntN(len(c.clients))]
				calling.Go(func() {
					pause(ctx, later)
					c.repeat(one, to) //nolint:contextcheck // the end of the load cancels no call
				})
				pause(ctx, 50*time.Millisecond)
			}
		})
	}
	return c
}

func (c *charges) sendToAll(one *charge) {
	var sending sync.WaitGroup
	for _, to := range c.clients {
		sending.Go(func() { _ = one.send(to) })
	}
	sending.Wait()
	if len(one.receipts) > 0 {
		c.done.Add(1)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, one)
}

func (c *charges) repeat(one *charge, to *client.Client) {
	if errdefs.ReasonOf(one.send(to)) != errdefs.OutcomeUnknown {
		return
	}
	runs := c.runs()[one.id]
	one.lostInSpite = len(runs) == 0
	for _, r := range runs {
		_, err := os.Stat("/proc/" + r.pid)
		one.lostInSpite = err == nil
	}
}

func (one *charge) send(to *client.Client) error {
	var receipt string
	err := to.Call(context.Background(), "charge", map[string]any{"order": one.id, "seconds": one.seconds}, &receipt,
		snakepit.CallID(one.id), snakepit.Session(one.session), snakepit.Timeout(patience))
	one.mu.Lock()
	defer one.mu.Unlock()
	if err != nil {
		one.errs = append(one.errs, err)
	} else {
		one.receipts = append(one.receipts, receipt)
	}
	return err
}

func (c *charges) awaitProgress() {
	want := c.done.Load() + 5*chargers
	c.site.eventually("receipts", func() bool { return c.done.Load() >= want })
}

type chargeRun struct{ pid, receipt string }

// runs is the tool's own count.
func (c *charges) runs() map[string][]chargeRun {
	text, _ := os.ReadFile(c.site.book)
	all := map[string][]chargeRun{}
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) == 3 {
			all[f[0]] = append(all[f[0]], chargeRun{f[1], f[2]})
		}
	}
	return all
}

// faultsOf checks the history of one id.
func faultsOf(one *charge, runs []chargeRun) (faults []string) {
	if len(runs) > 1 {
		faults = append(faults, fmt.Sprintf("it ran %d times: %v", len(runs), runs))
	}
	for _, receipt := range one.receipts {
		if len(runs) == 0 || receipt != runs[0].receipt {
			faults = append(faults, fmt.Sprintf("the receipt %s isn't that of %v", receipt, runs))
		}
	}
	isTold := len(one.receipts) > 0
	for _, err := range one.errs {
		isTold = isTold || errdefs.MayHaveRun(err)
		switch errdefs.ReasonOf(err) { //nolint:exhaustive // faults cause the rest
		case errdefs.Cancelled, errdefs.Conflict, errdefs.Deadline, errdefs.Internal, errdefs.CallNotFound, errdefs.VersionMismatch:
			faults = append(faults, "no fault explains "+err.Error())
		}
	}
	if len(runs) > 0 && !isTold {
		faults = append(faults, fmt.Sprintf("it ran, and all callers were told that it hadn't: %v", one.errs))
	}
	return faults
}

// judge ends the load, sends every id a last time, and checks all answers against the tool's count.
func (c *charges) judge() {
	t := c.site.t
	c.stop()
	lostInSpite, lostAtEnd := 0, 0
	for i, one := range c.all {
		if one.send(c.clients[i%len(c.clients)]) != nil {
			lostAtEnd++
		}
		if one.lostInSpite {
			lostInSpite++
		}
	}
	runs, reasons := c.runs(), map[errdefs.Reason]int{}
	for _, one := range c.all {
		for _, fault := range faultsOf(one, runs[one.id]) {
			t.Errorf("id %s: %s", one.id, fault)
		}
		for _, err := range one.errs {
			reasons[errdefs.ReasonOf(err)]++
		}
	}
	t.Logf("%d ids; %d unknown although no worker died with them; %d without a result at the end; errors: %v", len(c.all), lostInSpite, lostAtEnd, reasons)
	if lostInSpite > max(len(c.all)/100, chargers) {
		t.Error("more than 1 % are unknown")
	}
	if lostAtEnd > len(c.all)/10 {
		t.Error("results don't outlive their nodes")
	}
}

func TestCheckerOfIDsFindsPlantedFaults(t *testing.T) {
	t.Parallel()
	one, two := []chargeRun{{"1", "a"}}, []chargeRun{{"1", "a"}, {"2", "b"}}
	for name, faults := range map[string][]string{
		"two runs":        faultsOf(&charge{receipts: []string{"a"}}, two),
		"another receipt": faultsOf(&charge{receipts: []string{"a", "b"}}, one),
		"a denied run":    faultsOf(&charge{errs: []error{errdefs.New(errdefs.NoQuorum, "")}}, one),
	} {
		if len(faults) != 1 {
			t.Errorf("%s: %q", name, faults)
		}
	}
}
