//go:build integration && linux

package hostbench_test

import (
	"bytes"
	"context"
	"encoding/json"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/program"
)

const tenantsAdapter = "testdata/tenants.py"

// scoring is how a system has fared with the calls for a list of tenants.
type scoring struct {
	Loads   float64 `json:"loads"`
	Seconds float64 `json:"seconds"`
}

// BenchmarkKeysOfFortyModels has 16 callers use 40 models on four workers that keep five each. It measures Ray Serve
// too if SNAKEPIT_TEST_RAY_PYTHON names an interpreter that has it.
func BenchmarkKeysOfFortyModels(b *testing.B) {
	tenants := zipfTenants(program.Shrunk(2000))
	h := serve(b, tenantsAdapter, 0, "pool_size=4")
	own := h.scoreAll(tenants)
	h.stop()
	b.ReportMetric(own.Loads/sharedLoads(tenants), "keys-loads")
	b.ReportMetric(float64(len(tenants))/own.Seconds, "keys-rate")
	if python := os.Getenv("SNAKEPIT_TEST_RAY_PYTHON"); python != "" {
		ray := h.scoreAllOnRay(python, tenants)
		b.ReportMetric(ray.Loads/sharedLoads(tenants), "keys-ray-loads")
		b.ReportMetric(ray.Seconds/own.Seconds, "keys-rate/ray")
	}
}

// BenchmarkKeysThatAreAllDifferent compares the memory after 10,000 further keys with that before.
func BenchmarkKeysThatAreAllDifferent(b *testing.B) {
	h := serve(b, tenantsAdapter, 0, "pool_size=4")
	half := program.Shrunk(10_000)
	tenants := make([]string, 2*half)
	for i := range tenants {
		tenants[i] = "quick" + strconv.Itoa(i)
	}
	h.scoreAll(tenants[:half])
	ownBefore, workersBefore := h.resident()
	h.scoreAll(tenants[half:])
	own, workers := h.resident()
	b.ReportMetric(float64(own)/float64(ownBefore), "keys-host-memory")
	b.ReportMetric(float64(workers)/float64(workersBefore), "keys-workers-memory")
}

// BenchmarkKeysAndCallsWithTrivialResources times one caller of an embedded host, where a resource's share of a call is largest.
func BenchmarkKeysAndCallsWithTrivialResources(b *testing.B) {
	sp, err := embed.Start(b.Context(), embed.Config{Adapter: "testdata/trivial.py", Workers: 1, Set: []string{"python=" + program.Python(b)}})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = sp.Close() })
	in := map[string]any{"tenant": "acme"}
	timeOf := func(tool string) float64 {
		began := time.Now()
		for range 200 {
			if err := sp.Call(b.Context(), tool, in, nil); err != nil {
				b.Fatal(err)
			}
		}
		return time.Since(began).Seconds()
	}
	ratios := map[string][]float64{}
	for range program.Shrunk(200) {
		for _, tool := range []string{"call", "key"} {
			ratios[tool] = append(ratios[tool], timeOf(tool)/timeOf("plain"))
		}
	}
	for tool, all := range ratios {
		b.ReportMetric(program.Median(all), "keys-trivial-"+tool)
	}
}

// zipfTenants draws from 40 tenants, of which the nth is called in proportion to 1/n.
func zipfTenants(calls int) (tenants []string) {
	dice := rand.New(rand.NewPCG(1, 0))
	for len(tenants) < calls {
		if n := 1 + dice.IntN(40); dice.IntN(n) == 0 {
			tenants = append(tenants, strconv.Itoa(n))
		}
	}
	return tenants
}

// sharedLoads counts the loads of one cache that keeps the 20 models which were used last.
func sharedLoads(tenants []string) (loads float64) {
	var cache []string
	for _, tenant := range tenants {
		if i := slices.Index(cache, tenant); i >= 0 {
			cache = slices.Delete(cache, i, i+1)
		} else {
			loads++
		}
		cache = append(cache[max(len(cache)-19, 0):], tenant)
	}
	return loads
}

func (h *host) scoreAll(tenants []string) scoring {
	h.b.Helper()
	var loads atomic.Int64
	var callers errgroup.Group
	callers.SetLimit(16)
	began := time.Now()
	for _, tenant := range tenants {
		callers.Go(func() error {
			hasLoaded, err := snakepit.Call[bool](h.b.Context(), h, "score", map[string]any{"tenant": tenant})
			if hasLoaded {
				loads.Add(1)
			}
			return err
		})
	}
	h.must(callers.Wait())
	return scoring{Loads: float64(loads.Load()), Seconds: time.Since(began).Seconds()}
}

func (h *host) scoreAllOnRay(python string, tenants []string) (s scoring) {
	h.b.Helper()
	list, err := json.Marshal(tenants)
	h.must(err)
	ctx, cancel := context.WithTimeout(h.b.Context(), 2*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, python, filepath.Join(program.Root(h.b), "integration", "bench", "multiplexing.py"), h.dir)
	cmd.Stdin, cmd.WaitDelay = bytes.NewReader(list), time.Minute
	if output, err := cmd.CombinedOutput(); err != nil {
		h.b.Fatalf("Ray Serve: %v\n%s", err, output)
	}
	figures, err := os.ReadFile(filepath.Join(h.dir, "ray.json"))
	h.must(err)
	h.must(json.Unmarshal(figures, &s))
	return s
}
