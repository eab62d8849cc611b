package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// The systems that only the shapes have.
const (
	fastAPIFromGo = "FastAPI from Go"
	asChunks      = "as chunks"
	inBatches     = "in batches"
	toHostTool    = "to a host tool"
	asJobs        = "as jobs"
)

// The columns of the part shapes.
const (
	fromGo        = "from Go"
	byHTTP        = "by HTTP"
	byConnections = "32 connections"
)

// batchCallers fill a batch of gaps.py on each worker.
const batchCallers = 8 * workers

func aloneName(s shape) string      { return "shape: " + s.name }
func crowdedName(s shape) string    { return "shape: " + s.name + ", 32 connections" }
func gapName(s shape) string        { return "gap: " + s.name }
func crowdedGapName(s shape) string { return fmt.Sprintf("gap: %s, %d callers", s.name, batchCallers) }

// singleCallerGaps are the ways that are compared with a plain call of one caller.
func singleCallerGaps() []string {
	return []string{asChunks, toHostTool, asJobs, overMCP, pythonClient}
}

func shapeWorkloads() (all []workload) {
	for _, s := range shapes() {
		alone := []string{embedded, fastAPIFromGo, overHTTP, fastAPI}
		if s.name == oneOrder {
			alone = slices.Insert(alone, 0, grpcUnary)
		}
		all = append(all,
			workload{Name: aloneName(s), shape: s.name, Callers: 1, stage: shapeStage, systems: alone},
			workload{Name: crowdedName(s), shape: s.name, Callers: 32, stage: shapeStage, systems: []string{overHTTP, fastAPI}},
			workload{Name: gapName(s), shape: s.name, Callers: 1, stage: gapStage, systems: append([]string{embedded}, singleCallerGaps()...)},
			workload{Name: crowdedGapName(s), shape: s.name, Callers: batchCallers, stage: gapStage, systems: []string{embedded, inBatches}},
		)
	}
	return all
}

// shapeRatios have names of the form PART/SHAPE/COLUMN.
func shapeRatios() (all []ratio) {
	for _, s := range shapes() {
		add := func(part, column string, q quantity, workload, ours, beside string) {
			all = append(all, ratio{part + "/" + s.name + "/" + column, q, rowName{workload, ours}, rowName{workload, beside}})
		}
		add("shapes", fromGo, latency, aloneName(s), embedded, fastAPIFromGo)
		add("shapes", byHTTP, latency, aloneName(s), overHTTP, fastAPI)
		add("shapes", byConnections, rate, crowdedName(s), overHTTP, fastAPI)
		if s.name == oneOrder {
			add("shapes", "to gRPC", latency, aloneName(s), embedded, grpcUnary)
		}
		for _, way := range singleCallerGaps() {
			add("gaps", way, latency, gapName(s), way, embedded)
		}
		add("gaps", inBatches, timeOfEach, crowdedGapName(s), inBatches, embedded)
	}
	return all
}

// shapeComparisons are the figures of the shapes in `make bench-check`.
func shapeComparisons() []*comparison {
	var inGo, overPort []*comparison
	for _, s := range shapes() {
		inGo = append(inGo, &comparison{name: aloneName(s) + " " + fromGo, system: embedded, workload: aloneName(s)})
		overPort = append(overPort, &comparison{name: aloneName(s) + " " + byHTTP, system: overHTTP, workload: aloneName(s)})
	}
	return slices.Concat(inGo, overPort)
}

// summary is the geometric mean or the worst of one column's ratios, over a set of shapes.
type summary struct {
	name  string
	value float64
	of    string // says which shapes it stands for
}

// summaries returns the mean and the worst of each column, for each set of shapes of which some were measured.
func (r *report) summaries() (all []summary) {
	sets := []struct {
		name   string
		shapes []shape
	}{{"ordinary", ordinaryShapes()}, {"services", serviceShapes()}, {"all", shapes()}}
	for _, t := range shapeRatios() {
		part, column, isFirst := strings.Cut(t.name, "/"+shapes()[0].name+"/")
		if !isFirst || t.beside.system == grpcUnary {
			continue
		}
		for _, set := range sets {
			all = append(all, summarize(part+"/"+set.name, column, t.quantity, r.column(part, column, set.shapes))...)
		}
	}
	return all
}

// column returns the measured ratios of some shapes, by their names.
func (r *report) column(part, column string, set []shape) map[string]float64 {
	measured, found := r.ratioValues(), map[string]float64{}
	for _, s := range set {
		if value, isMeasured := measured[part+"/"+s.name+"/"+column]; isMeasured {
			found[s.name] = value
		}
	}
	return found
}

func summarize(row, column string, q quantity, byShape map[string]float64) []summary {
	if len(byShape) == 0 {
		return nil
	}
	isWorse := func(a, b float64) bool { return a > b }
	if q == rate {
		isWorse = func(a, b float64) bool { return a < b }
	}
	logSum, worst := 0.0, ""
	for name, value := range byShape {
		logSum += math.Log(value)
		if worst == "" || isWorse(value, byShape[worst]) {
			worst = name
		}
	}
	return []summary{
		{row + "-mean/" + column, math.Exp(logSum / float64(len(byShape))), fmt.Sprintf("the geometric mean of %d shapes", len(byShape))},
		{row + "-worst/" + column, byShape[worst], worst},
	}
}
