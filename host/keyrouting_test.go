package host_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

const tenantLoad = 200 * time.Millisecond

// lru has the latest used key last.
type lru []string

// use reports whether the key was there.
func (l *lru) use(key string, keep int) bool {
	i := slices.Index(*l, key)
	if i >= 0 {
		*l = slices.Delete(*l, i, i+1)
	}
	*l = append(*l, key)
	*l = (*l)[max(len(*l)-keep, 0):]
	return i >= 0
}

// tenantModels is an adapter whose tool score takes a model for each tenant, of which a worker keeps five.
type tenantModels struct {
	workers, slots int
	run            time.Duration

	mu     sync.Mutex // guards all below
	caches map[*drivertest.Worker]*lru
	ready  map[string]time.Time // by worker and tenant: when the load ends
	loads  int
}

type scoreArguments struct {
	Tenant string        `json:"tenant"`
	Takes  time.Duration `json:"takes,omitempty"`
}

func (m *tenantModels) configure(c *host.Config, l *drivertest.Launcher) {
	m.caches, m.ready = map[*drivertest.Worker]*lru{}, map[string]time.Time{}
	schema := `{"x-snakepit": {"keys": [{"resource": "model", "arguments": ["tenant"], "keep": 5}]}}`
	l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "score", InputSchema: schema}, Run: m.score})
	l.Slots = m.slots
	c.Pools[0].Size = m.workers
}

func (m *tenantModels) score(ctx context.Context, c *drivertest.Call) ([]byte, error) {
	var args scoreArguments
	if err := values.Decode(c.Payload, &args); err != nil {
		return nil, err
	}
	if args.Tenant == "unknown" {
		time.Sleep(time.Millisecond)
		return nil, errdefs.New(errdefs.PythonException, "FileNotFoundError")
	}
	return takes(m.load(c.Worker, args.Tenant)+m.run+args.Takes)(ctx, c)
}

// load returns how long a call waits for its model.
func (m *tenantModels) load(w *drivertest.Worker, tenant string) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.caches[w] == nil {
		m.caches[w] = &lru{}
	}
	name := fmt.Sprintf("%p %s", w, tenant)
	if !m.caches[w].use(tenant, 5) {
		m.loads++
		m.ready[name] = time.Now().Add(tenantLoad + time.Duration(m.loads%7)*time.Millisecond)
	}
	return max(time.Until(m.ready[name]), 0)
}

func (r *rig) scoring(tenant string, takes time.Duration) driver.Request {
	payload, err := values.Encode(scoreArguments{Tenant: tenant, Takes: takes})
	if err != nil {
		r.Error(err)
	}
	return driver.Request{Tool: "score", Payload: payload, Awaited: true}
}

// scoreAll has callers work through the tenants, and returns how long that took.
func (r *rig) scoreAll(tenants []string, callers int, named bool) time.Duration {
	began := time.Now()
	var next atomic.Int64
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			for i := next.Add(1); i <= int64(len(tenants)); i = next.Add(1) {
				req := r.scoring(tenants[i-1], 0)
				if named {
					req.Caller = strconv.Itoa(caller)
				}
				if _, err := r.do(r.Context(), req); err != nil {
					r.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	return time.Since(began)
}

// warmUp loads a tenant's model, and teaches the pool how long loads and runs take.
func (r *rig) warmUp(tenant string) {
	r.must(r.scoring(tenant, 0))
	r.must(r.scoring(tenant, 0))
}

// occupyHolder starts a call for the tenant a that takes longer than the pool expects.
func (r *rig) occupyHolder(takes time.Duration) <-chan error {
	done := r.start(r.Context(), r.scoring("a", takes))
	synctest.Wait()
	return done
}

func (r *rig) wantTook(req driver.Request, least, most time.Duration) {
	r.Helper()
	began := time.Now()
	r.must(req)
	if took := time.Since(began); took < least || took > most {
		r.Errorf("the call took %s, want %s to %s", took, least, most)
	}
}

func (r *rig) keysOfWorkers() (all []string) {
	for _, w := range r.Workers("") {
		all = append(all, strings.Join(w.Keys, " "))
	}
	slices.Sort(all)
	return all
}

// zipfTenants draws from 40 tenants, of which the nth is called in proportion to 1/n.
func zipfTenants(seed uint64, calls int) (tenants []string) {
	dice := rand.New(rand.NewPCG(seed, 0))
	for len(tenants) < calls {
		if n := 1 + dice.IntN(40); dice.IntN(n) == 0 {
			tenants = append(tenants, strconv.Itoa(n))
		}
	}
	return tenants
}

func sharedLoads(tenants []string, keep int) (loads int) {
	var shared lru
	for _, tenant := range tenants {
		if !shared.use(tenant, keep) {
			loads++
		}
	}
	return loads
}

func TestFourWorkersLoadLittleMoreThanOneSharedCache(t *testing.T) {
	t.Parallel()
	for seed, c := range []struct {
		callers, slots int
		run            time.Duration
		named          bool
	}{
		{16, 1, time.Millisecond, false},
		{16, 1, time.Millisecond, true},
		{16, 1, 20 * time.Millisecond, false},
		{16, 1, 20 * time.Millisecond, true},
		{16, 8, 5 * time.Millisecond, false},
		{4, 1, 5 * time.Millisecond, false},
		{1, 1, 5 * time.Millisecond, false},
		{200, 1, 100 * time.Microsecond, false},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			m := &tenantModels{workers: 4, slots: c.slots, run: c.run}
			patient := func(c *host.Config, l *drivertest.Launcher) {
				m.configure(c, l)
				c.Pools[0].QueueTimeout = time.Minute
			}
			inBubble(t, patient, func(r *rig) {
				tenants := zipfTenants(uint64(seed), 2000)
				took := r.scoreAll(tenants, c.callers, c.named)
				ratio := float64(m.loads) / float64(sharedLoads(tenants, 20))
				r.Logf("%d loads, %.2f times those of a shared cache, %.0f calls a second", m.loads, ratio, 2000/took.Seconds())
				if ratio > 1.3 {
					r.Error("want at most 1.3 times")
				}
			})
		})
	}
}

func TestHotKeySpreadsOverIdleWorkers(t *testing.T) {
	t.Parallel()
	for _, slots := range []int{1, 32} {
		t.Run(strconv.Itoa(slots), func(t *testing.T) {
			m := &tenantModels{workers: 4, slots: slots, run: 10 * time.Millisecond}
			inBubble(t, m.configure, func(r *rig) {
				r.warmUp("hot")
				took := r.scoreAll(slices.Repeat([]string{"hot"}, 1000), 8, false)
				if m.loads != 4 || took > 3500*time.Millisecond {
					r.Errorf("%d loads in %s, want one on each worker, and little more than a quarter of 10s", m.loads, took)
				}
			})
		})
	}
}

func TestCallWaitsForItsKeyOnlyWhileThatIsQuicker(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct{ run, overrun, least, most time.Duration }{
		"holder is free soon":       {run: 50 * ms, least: 100 * ms, most: 100 * ms},
		"runs are known to be long": {run: time.Second, least: 1200 * ms, most: 1210 * ms},
		"run is unexpectedly long":  {run: ms, overrun: 10 * time.Second, least: 400 * ms, most: 510 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			m := &tenantModels{workers: 2, run: c.run}
			inBubble(t, m.configure, func(r *rig) {
				r.warmUp("a")
				done := r.occupyHolder(c.overrun)
				r.wantTook(r.scoring("a", 0), c.least, c.most)
				r.all([]<-chan error{done})
			})
		})
	}
}

func TestCallThatAwaitsItsKeyHoldsUpNoOther(t *testing.T) {
	m := &tenantModels{workers: 2, run: time.Millisecond}
	inBubble(t, m.configure, func(r *rig) {
		r.warmUp("a")
		calls := []<-chan error{r.occupyHolder(150 * time.Millisecond), r.occupyHolder(0)}
		calls = append(calls, r.start(r.Context(), driver.Request{Tool: "short"}))
		synctest.Wait()
		r.wantTook(driver.Request{Tool: "echo"}, 100*time.Millisecond, 100*time.Millisecond)
		r.all(calls)
		if m.loads != 1 {
			r.Errorf("%d loads, want 1", m.loads)
		}
	})
}

func TestCallIsNotRefusedForItsKeyWhileAWorkerIsFree(t *testing.T) {
	m := &tenantModels{workers: 3, run: time.Millisecond}
	tight := func(c *host.Config, l *drivertest.Launcher) {
		m.configure(c, l)
		c.Pools[0].QueueTimeout, c.Pools[0].QueueSize = 50*time.Millisecond, 1
	}
	inBubble(t, tight, func(r *rig) {
		r.warmUp("a")
		r.all([]<-chan error{r.occupyHolder(time.Second), r.occupyHolder(0), r.occupyHolder(0)})
	})
}

func TestCallLeavesADeadHolderAtOnce(t *testing.T) {
	m := &tenantModels{workers: 2, run: time.Millisecond}
	inBubble(t, m.configure, func(r *rig) {
		r.warmUp("a")
		lost, waiting := r.occupyHolder(time.Second), r.occupyHolder(0)
		began := time.Now()
		m.mu.Lock()
		holder := slices.Collect(maps.Keys(m.caches))[0]
		m.mu.Unlock()
		holder.Crash()
		r.wantReason(<-lost, errdefs.WorkerCrashed)
		if err := <-waiting; err != nil || time.Since(began) > tenantLoad+10*time.Millisecond {
			r.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestHitsDelayALoadOnlyInTheirOwnTurnAndForAWhile(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		caller   string
		priority driver.Priority
		most     time.Duration
	}{
		"other queue name": {caller: "other", most: 20 * time.Millisecond},
		"higher priority":  {priority: driver.PriorityHigh, most: 10 * time.Millisecond},
		"same queue name":  {most: 80*time.Millisecond + tenantLoad},
	} {
		t.Run(name, func(t *testing.T) {
			m := &tenantModels{workers: 1, run: 10 * time.Millisecond}
			inBubble(t, m.configure, func(r *rig) {
				r.warmUp("hot")
				var flood sync.WaitGroup
				flood.Go(func() { r.scoreAll(slices.Repeat([]string{"hot"}, 200), 8, false) })
				synctest.Wait()
				cold := r.scoring("cold", 0)
				cold.Caller, cold.Priority = c.caller, c.priority
				r.wantTook(cold, tenantLoad, c.most+tenantLoad+15*time.Millisecond)
				flood.Wait()
			})
		})
	}
}

func TestWorkersShowTheirKeysAndNoMoreThanTheyKeep(t *testing.T) {
	m := &tenantModels{workers: 2, run: time.Millisecond}
	inBubble(t, m.configure, func(r *rig) {
		for i := range 12 {
			r.must(r.scoring(strconv.Itoa(i), 0))
		}
		r.fails(r.scoring("unknown", 0), errdefs.PythonException)
		got := strings.Fields(strings.NewReplacer("model(", "", ")", "").Replace(strings.Join(r.keysOfWorkers(), " ")))
		slices.Sort(got)
		if want := strings.Fields("10 11 2 3 4 5 6 7 8 9"); !slices.Equal(got, want) {
			r.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestSessionStaysHomeAndItsKeyIsFoundThere(t *testing.T) {
	m := &tenantModels{workers: 2, run: time.Millisecond}
	inBubble(t, m.configure, func(r *rig) {
		for _, tenant := range []string{"a", "b"} {
			req := r.scoring(tenant, 0)
			req.Session = "s"
			r.must(req)
		}
		r.must(r.scoring("a", 0))
		if got, want := r.keysOfWorkers(), []string{"", "model(a) model(b)"}; !slices.Equal(got, want) {
			r.Errorf("got %q, want %q", got, want)
		}
	})
}
