package main

import (
	"fmt"
	"slices"
)

// rowName names one workload on one system.
type rowName struct{ workload, system string }

func (n rowName) String() string { return n.workload + "/" + n.system }

// quantity is the figure that a ratio compares.
type quantity string

const (
	rate       quantity = "calls/s"
	latency    quantity = "p50"
	cpu        quantity = "CPU a call"
	timeOfEach quantity = "time a call" // of concurrent callers: the inverse of their rate
	peak       quantity = "a worker's peak of memory"
)

func (q quantity) of(f figures) float64 {
	return map[quantity]float64{rate: f.Rate, latency: f.P50, cpu: f.CPU, timeOfEach: 1 / f.Rate, peak: float64(f.WorkerPeak)}[q]
}

// ratio divides a quantity of the row ours by the same quantity of the row beside. Both rows come from the same run.
type ratio struct {
	name         string
	quantity     quantity
	ours, beside rowName
}

func ratios() []ratio {
	return slices.Concat([]ratio{
		{"small", latency, rowName{small, embedded}, rowName{small, grpcUnary}},
		{"small-client", latency, rowName{small, client}, rowName{small, grpcUnary}},
		{"small-framed", latency, rowName{small, embedded}, rowName{small, framed}},
		{"embedded", rate, rowName{crowded, embedded}, rowName{crowded, grpcBidi}},
		{"embedded-framed", rate, rowName{crowded, embedded}, rowName{crowded, framed}},
		{"sessions", rate, rowName{inSessions, embedded}, rowName{crowded, embedded}},
		{"async", rate, rowName{crowdedAsync, embedded}, rowName{crowded, embedded}},
		{"client", rate, rowName{crowded, client}, rowName{crowded, embedded}},
		{"cluster", rate, rowName{inSessions, cluster}, rowName{crowded, client}},
		{"large-embedded", latency, rowName{megabyte, embedded}, rowName{megabyte, grpcUnary}},
		{"large-in-place", latency, rowName{megabyte, inPlace}, rowName{megabyte, grpcUnary}},
		{"large-client", latency, rowName{megabyte, client}, rowName{megabyte, grpcUnary}},
		{"large-tcp", latency, rowName{megabyte, tcpClient}, rowName{megabyte, grpcOverTCP}},
		{"array-in-place", latency, rowName{array, inPlace}, rowName{array, processPool}},
		{"array-ray", latency, rowName{array, client}, rowName{array, ray}},
		{"huge-ray", latency, rowName{huge, client}, rowName{huge, ray}},
		{"http-1", rate, rowName{json1, overHTTP}, rowName{json1, fastAPI}},
		{"http-32", rate, rowName{json32, overHTTP}, rowName{json32, fastAPI}},
		{"growth-embedded-callers", cpu, rowName{manyCallers, embedded}, rowName{fewCallers, embedded}},
		{"growth-client-callers", cpu, rowName{manyCallers, client}, rowName{fewCallers, client}},
		{"growth-embedded-sessions", cpu, rowName{manySessions, embedded}, rowName{fewSessions, embedded}},
		{"growth-client-sessions", cpu, rowName{manySessions, client}, rowName{fewSessions, client}},
		{"cold", latency, rowName{cold, command}, rowName{cold, bareImport}},
	}, durableRatios(), doorRatios(), shapeRatios(), largeRatios())
}

// String describes what the ratio compares. If both rows have the same workload or system, that name appears only once.
func (t ratio) String() string {
	switch {
	case t.ours.workload == t.beside.workload:
		return fmt.Sprintf("%s of %s: %s to %s", t.quantity, t.ours.workload, t.ours.system, t.beside.system)
	case t.ours.system == t.beside.system:
		return fmt.Sprintf("%s, %s: %s to %s", t.quantity, t.ours.system, t.ours.workload, t.beside.workload)
	}
	return fmt.Sprintf("%s: %s to %s", t.quantity, t.ours, t.beside)
}
