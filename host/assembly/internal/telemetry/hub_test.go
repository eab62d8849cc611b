package telemetry_test

import (
	"bytes"
	"context"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/host/internal/logging"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/stats"
	"github.com/snakepit-go/snakepit/proto/values"
)

func newHub(change ...func(*telemetry.Config)) *telemetry.Hub {
	cfg := telemetry.Config{
		Pools: []string{"ml"}, Snapshot: func() telemetry.Snapshot { return telemetry.Snapshot{} },
		Allowed: []string{"*"}, MaxSeries: 3, Logger: hclog.NewNullLogger(), Policy: logging.NewPolicy(),
	}
	for _, f := range change {
		f(&cfg)
	}
	return telemetry.NewHub(cfg)
}

func send(t *testing.T, h *telemetry.Hub, worker driver.WorkerID, list string, items ...object) {
	t.Helper()
	payload, err := values.Encode(object{list: items})
	if err == nil {
		err = h.WorkerReported("ml", worker, payload)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func point(kind, name string, value float64, labels object) object {
	return object{"type": kind, "name": name, "value": value, "labels": labels}
}

// wantLines also fails when Prometheus's library finds the metrics inconsistent.
func wantLines(t *testing.T, h *telemetry.Hub, lines ...string) string {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(h)
	if _, err := registry.Gather(); err != nil {
		t.Error(err)
	}
	w := httptest.NewRecorder()
	h.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, line := range lines {
		if !strings.Contains(w.Body.String(), "\nsnakepit_"+line+"\n") {
			t.Fatalf("no line %s in\n%s", line, w.Body)
		}
	}
	return w.Body.String()
}

func TestCountersOutliveTheirWorkersAndGaugesDoNot(t *testing.T) {
	h := newHub()
	for _, worker := range []driver.WorkerID{"a", "a", "b"} {
		send(t, h, worker, "points", point("counter", "tokens", 2, nil), point("gauge", "cached", 5, nil),
			object{"type": "histogram", "name": "load", "unit": "s", "value": 7, "bounds": []int{1, 2}, "counts": []int{1, 1, 1}})
	}
	wantLines(t, h, `adapter_cached{pool="ml"} 10`)
	h.WorkerEnded("ml", "a")
	wantLines(t, h, `adapter_cached{pool="ml"} 5`, `adapter_tokens_total{pool="ml"} 6`,
		`adapter_load_seconds_bucket{pool="ml",le="2"} 6`, `adapter_load_seconds_count{pool="ml"} 9`, `adapter_load_seconds_sum{pool="ml"} 21`)
	h.WorkerEnded("ml", "b")
	if strings.Contains(wantLines(t, h), "cached") {
		t.Error("a gauge without a worker")
	}
}

func TestWhatAWorkerSaysCannotBreakAScrape(t *testing.T) {
	h := newHub()
	send(t, h, "a", "points",
		point("counter", "a", 1, object{"k": "\"} 1\nup\x1b"}), point("counter", "a", 1, object{"k": ""}), point("counter", "a_total", 1, nil),
		point("gauge", "a_total", 1, nil), object{"type": "histogram", "name": "h", "counts": []int{1}}, point("gauge", "h_count", 4, nil))
	send(t, h, "a", "points",
		point("counter", "a b", 1, nil), point("counter", "a", -1, nil), point("counter", "a", math.NaN(), nil), point("gauge", "h", 1, nil),
		point("counter", "a", 1, object{"pool": "other"}), point("counter", "a", 1, object{"__name__": "up"}), point("summary", "s", 1, nil),
		object{"type": "histogram", "name": "h", "bounds": []int{2, 1}, "counts": []int{1, 1, 1}}, point("histogram", "h", 1, nil))
	wantLines(t, h, `adapter_a_total{k="\"} 1 up ",pool="ml"} 1`, `adapter_a_total{pool="ml"} 2`, `adapter_h_count_value{pool="ml"} 4`,
		`telemetry_dropped_total{cause="invalid"} 9`)
}

func TestOnlyAllowedNamesAreTaken(t *testing.T) {
	h := newHub(func(c *telemetry.Config) { c.Allowed = []string{"model_*"} })
	send(t, h, "a", "points", point("counter", "model_loads", 1, nil), point("counter", "tokens", 1, nil))
	send(t, h, "a", "events", object{"name": "model_loaded"}, object{"name": "other"})
	wantLines(t, h, `adapter_model_loads_total{pool="ml"} 1`, `events_total{kind="adapter",pool="ml"} 1`, `telemetry_dropped_total{cause="not_allowed"} 2`)
}

// SNAKEPIT_TEST_CALLS=1000000 makes it a million of each.
func TestDistinctNamesAndLabelValuesGrowNothing(t *testing.T) {
	slow.Test(t)
	distinct, _ := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_CALLS"))
	distinct = max(distinct, 20_000)
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	h, before := newHub(), heap()
	for i := range distinct {
		word := "w" + strconv.Itoa(i)
		send(t, h, "a", "points", point("counter", "tokens", 1, object{word: word}), point("gauge", word, 1, nil))
		send(t, h, "a", "events", object{"name": word})
	}
	grown := heap() - before
	t.Logf("the heap has grown by %d KiB", grown>>10)
	if grown > 2<<20 {
		t.Error("that is too much")
	}
	text := wantLines(t, h, `adapter_tokens_total{overflow="true",pool="ml"} `+strconv.FormatFloat(float64(distinct-3), 'g', -1, 64))
	if n := strings.Count(text, "\nsnakepit_adapter_"); n != 127+3+1 {
		t.Errorf("%d series", n)
	}
}

func FuzzReport(f *testing.F) {
	seed, err := values.Encode(object{
		"points": []object{point("gauge", "a", 1, object{"k": "v"}), {"type": "histogram", "name": "h", "bounds": []int{1}, "counts": []int{1, 2}}},
		"events": []object{{"name": "e", "fields": object{"k": "v"}}},
		"spans":  []object{{"trace": strings.Repeat("a", 32), "id": strings.Repeat("b", 16), "parent": strings.Repeat("c", 16), "attributes": object{"n": 1}}},
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, payload []byte) {
		h := newHub(func(c *telemetry.Config) { c.OTLP.Endpoint = "never used" })
		if h.WorkerReported("ml", "a", seed) != nil || h.WorkerReported("ml", "b", payload) == nil {
			wantLines(t, h, `shims 0`)
		}
	})
}

func TestDurationsAnswerForTenMicrosecondsAndTenMinutes(t *testing.T) {
	var r stats.Recorder
	r.Observe(10 * time.Microsecond)
	r.Observe(10 * time.Minute)
	s := telemetry.Snapshot{Status: host.Status{Pools: []poolstatus.Pool{{Name: "ml", QueueTime: r.Snapshot()}}}}
	const bucket = `call_queue_duration_seconds_bucket{pool="ml",le=`
	wantLines(t, newHub(func(c *telemetry.Config) { c.Snapshot = func() telemetry.Snapshot { return s } }),
		bucket+`"8e-06"} 0`, bucket+`"1.6e-05"} 1`, bucket+`"536.870912"} 1`, bucket+`"1073.741824"} 2`)
}

func TestProcessorTimeDoesNotFallWhenAWorkerEnds(t *testing.T) {
	s := telemetry.Snapshot{Status: host.Status{Pools: []poolstatus.Pool{{Name: "ml"}}}}
	h := newHub(func(c *telemetry.Config) { c.Snapshot = func() telemetry.Snapshot { return s } })
	for _, step := range []struct {
		id   driver.WorkerID
		used float64
		want string
	}{{"a", 2, "2"}, {"a", 3, "3"}, {"a", 0, "3"}, {"b", 1, "4"}} {
		s.Workers, s.CPUSeconds = []poolstatus.Worker{{ID: step.id, Pool: "ml"}}, map[driver.WorkerID]float64{step.id: step.used}
		wantLines(t, h, `worker_cpu_seconds_total{pool="ml"} `+step.want)
	}
}

func TestAnIncidentIsOneLineAMinuteInAQuietLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		h := newHub(func(c *telemetry.Config) {
			c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Error})
		})
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			defer cancel()
			for range 90 {
				h.Emit(events.Event{Kind: events.WorkerDied, Pool: "ml", Detail: "password=hunter2"})
				h.Emit(events.Event{Kind: events.WorkerReady, Pool: "ml"})
				time.Sleep(time.Second)
			}
		}()
		h.Run(ctx, "n1")
		if text := log.String(); strings.Count(text, "\n") != 2 || !strings.Contains(text, "since_start=61") || strings.Contains(text, "hunter2") {
			t.Error(text)
		}
	})
}
