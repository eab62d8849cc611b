package telemetry_test

import (
	"strconv"
	"testing"

	"github.com/snakepit-go/snakepit/proto/values"
)

func TestLatestWorkerOfAPoolDecidesAMetricsType(t *testing.T) {
	h := newHub()
	h.WorkerStarted("ml", "silent")
	send(t, h, "old", "points", point("gauge", "size", 5, nil))
	send(t, h, "new", "points", object{"type": "histogram", "name": "size", "value": 7, "counts": []int{1}})
	send(t, h, "old", "points", point("gauge", "size", 5, nil))
	send(t, h, "silent", "points", point("gauge", "size", 5, nil))
	payload, _ := values.Encode(object{"points": []object{point("gauge", "size", 5, nil)}})
	if err := h.WorkerReported("another", "latest", payload); err != nil {
		t.Fatal(err)
	}
	wantLines(t, h, `adapter_size_sum{pool="ml"} 7`, `telemetry_dropped_total{cause="invalid"} 3`)
}

func TestNamesOfEndedWorkersGiveWayAtTheLimit(t *testing.T) {
	h := newHub()
	for i := range 129 {
		send(t, h, "old", "points", point("counter", "c"+strconv.Itoa(i), 1, nil))
	}
	h.WorkerEnded("ml", "old")
	send(t, h, "new", "points", point("counter", "c0", 1, nil), point("counter", "fresh", 1, nil))
	wantLines(t, h, `adapter_c0_total{pool="ml"} 2`, `adapter_fresh_total{pool="ml"} 1`, `telemetry_dropped_total{cause="limit"} 1`)
}
