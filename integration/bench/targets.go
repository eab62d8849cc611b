package main

import "fmt"

// rowName names one workload on one system.
type rowName struct{ workload, system string }

func (n rowName) String() string { return n.workload + "/" + n.system }

// quantity is the figure that a target compares.
type quantity string

const (
	rate    quantity = "calls/s" // its limits are lower bounds, and the others' are upper bounds
	latency quantity = "p50"
	cpu     quantity = "CPU a call"
)

func (q quantity) of(f figures) float64 {
	return map[quantity]float64{rate: f.Rate, latency: f.P50, cpu: f.CPU}[q]
}

func (q quantity) meets(ratio, limit float64) bool {
	if q == rate {
		return ratio >= limit
	}
	return ratio <= limit
}

func (q quantity) verdict(ratio, limit float64) string {
	switch {
	case limit == 0:
		return ""
	case q.meets(ratio, limit):
		return fmt.Sprintf("%g: met", limit)
	}
	return fmt.Sprintf("%g: missed", limit)
}

// target is a ratio of two rows' figures.
type target struct {
	name         string
	quantity     quantity
	ours, beside rowName
	must, goal   float64 // zero: there is none
}

func targets() []target {
	return []target{
		{"small", latency, rowName{small, embedded}, rowName{small, grpcUnary}, 0.25, 0.2},
		{"small-client", latency, rowName{small, client}, rowName{small, embedded}, 0, 1.5},
		{"embedded", rate, rowName{crowded, embedded}, rowName{crowded, grpcBidi}, 10, 14},
		{"sessions", rate, rowName{inSessions, embedded}, rowName{crowded, embedded}, 0.6, 0.9},
		{"async", rate, rowName{crowdedAsync, embedded}, rowName{crowded, embedded}, 0.5, 0.8},
		{"client", rate, rowName{crowded, client}, rowName{crowded, embedded}, 0.5, 0.7},
		{"cluster", rate, rowName{inSessions, cluster}, rowName{crowded, client}, 0.6, 0.9},
		{"state", rate, rowName{stateWrites, cluster}, rowName{stateWrites, releaseCluster}, 4, 10},
		{"large-embedded", latency, rowName{megabyte, embedded}, rowName{megabyte, grpcUnary}, 0.25, 0.08},
		{"large-in-place", latency, rowName{megabyte, inPlace}, rowName{megabyte, grpcUnary}, 0.25, 0.08},
		{"large-client", latency, rowName{megabyte, client}, rowName{megabyte, grpcUnary}, 0.5, 0.25},
		{"large-tcp", latency, rowName{megabyte, tcpClient}, rowName{megabyte, grpcOverTCP}, 1.2, 0.8},
		// The array is copied four times, so the speed of the machine's memory decides this ratio.
		{"array", latency, rowName{array, embedded}, rowName{array, processPool}, 0, 0.15},
		{"array-in-place", latency, rowName{array, inPlace}, rowName{array, processPool}, 0.15, 0.05},
		{"chunks", rate, rowName{chunks, embedded}, rowName{chunks, releaseEmbedded}, 3, 5},
		{"http-1", rate, rowName{json1, overHTTP}, rowName{json1, fastAPI}, 1.1, 1.5},
		{"http-32", rate, rowName{json32, overHTTP}, rowName{json32, fastAPI}, 2, 3},
		{"scale-callers", cpu, rowName{manyCallers, embedded}, rowName{fewCallers, embedded}, 1.2, 0},
		{"scale-callers-client", cpu, rowName{manyCallers, client}, rowName{fewCallers, client}, 1.2, 0},
		{"scale-sessions", cpu, rowName{manySessions, embedded}, rowName{fewSessions, embedded}, 1.2, 0},
		{"scale-sessions-client", cpu, rowName{manySessions, client}, rowName{fewSessions, client}, 1.2, 0},
	}
}

// fallbacks are the limits of the ratios whose musts aren't reached reliably on two cores. The check
// reports such a must as missed, and fails only beyond the fallback.
func fallbacks() map[string]float64 {
	return map[string]float64{"embedded": 8, "client": 0.45, "state": 2.2, "scale-callers": 1.35}
}

// String says what is compared, and names a shared workload or system once.
func (t target) String() string {
	switch {
	case t.ours.workload == t.beside.workload:
		return fmt.Sprintf("%s of %s: %s to %s", t.quantity, t.ours.workload, t.ours.system, t.beside.system)
	case t.ours.system == t.beside.system:
		return fmt.Sprintf("%s, %s: %s to %s", t.quantity, t.ours.system, t.ours.workload, t.beside.workload)
	}
	return fmt.Sprintf("%s: %s to %s", t.quantity, t.ours, t.beside)
}
