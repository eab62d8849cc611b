package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/output"
)

type report struct {
	Rows      []*row         `json:"rows"`
	Starts    []start        `json:"starts"`
	Telemetry *telemetryCost `json:"telemetry"`
}

// figures are the results of one measurement, or the medians of several measurements. Times are in seconds.
type figures struct {
	P50  float64 `json:"p50"`
	P99  float64 `json:"p99"`
	Rate float64 `json:"rate"`
	CPU  float64 `json:"cpu"` // CPU time per call; for a cluster, of its processes and client, otherwise of the machine

	// HostMemory and WorkerMemory are in bytes, without file-backed pages. They're zero unless workload.apart is set.
	HostMemory   uint64 `json:"host_memory,omitempty"`
	WorkerMemory uint64 `json:"worker_memory,omitempty"`
	// WorkerPeak is the most resident memory that one worker has had, in bytes. Only largeStage measures it.
	WorkerPeak uint64 `json:"worker_peak,omitempty"`
}

// row is one workload on one system.
type row struct {
	workload
	figures
	System string `json:"system"`
	rounds []figures
}

func newReport(o options) (*report, error) {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return nil, err
	}
	r := &report{}
	for _, w := range workloads() {
		for _, s := range w.systems {
			if o.selects(rowName{w.Name, s}, only) && o.runs(w.stage) {
				r.Rows = append(r.Rows, &row{workload: w, System: s})
			}
		}
	}
	if len(r.Rows) == 0 && o.only != "telemetry" {
		return nil, fmt.Errorf("no WORKLOAD/SYSTEM and no ratio/NAME matches %q", o.only)
	}
	return r, nil
}

// runs reports whether the options allow a stage to be measured: durableStage needs --etcd, and the stages from
// scaleStage on need --only.
func (o options) runs(s stage) bool {
	if s == durableStage {
		return o.etcd != ""
	}
	return s < scaleStage || o.only != ""
}

// selects reports whether --only selects a row, either by the row's own name or by the name of a ratio that uses the row.
func (o options) selects(name rowName, only *regexp.Regexp) bool {
	if !strings.HasPrefix(o.only, "ratio/") {
		return only.MatchString(name.String()) && (name.system != ray || o.ray)
	}
	return slices.ContainsFunc(ratios(), func(t ratio) bool {
		compares := name == t.ours || name == t.beside
		return compares && (t.beside.system != ray || o.ray) && only.MatchString("ratio/"+t.name)
	})
}

// measure warms the row's system up for half a measurement, measures one more round, and updates the row's medians.
func (r *row) measure(ctx context.Context, all *systems, d time.Duration) error {
	s, err := all.started(ctx, r.System, r.workload)
	if err != nil {
		return err
	}
	d *= time.Duration(r.stage.stretch())
	if _, err := s(ctx, r.workload, d/2); err != nil {
		return err
	}
	before, began := busySeconds(), time.Now()
	f, err := s(ctx, r.workload, d)
	f.CPU = cmp.Or(f.CPU, (busySeconds()-before)/time.Since(began).Seconds()/f.Rate)
	r.rounds = append(r.rounds, f)
	r.figures = figures{
		P50:          median(r.rounds, latency.of),
		P99:          median(r.rounds, func(f figures) float64 { return f.P99 }),
		Rate:         median(r.rounds, rate.of),
		CPU:          median(r.rounds, cpu.of),
		HostMemory:   uint64(median(r.rounds, func(f figures) float64 { return float64(f.HostMemory) })),
		WorkerMemory: uint64(median(r.rounds, func(f figures) float64 { return float64(f.WorkerMemory) })),
		WorkerPeak:   uint64(median(r.rounds, peak.of)),
	}
	return errors.Join(err, ctx.Err())
}

func median[T any](all []T, of func(T) float64) float64 {
	numbers := make([]float64, len(all))
	for i, one := range all {
		numbers[i] = of(one)
	}
	slices.Sort(numbers)
	return numbers[len(numbers)/2]
}

// pairedMedian applies the function of to each pair ours[i], theirs[i], and returns the median of the results. The two
// rounds of a pair ran at nearly the same time, so the machine's speed was about the same for both.
func pairedMedian(ours, theirs []figures, of func(ours, theirs figures) float64) float64 {
	pairs := make([]float64, len(ours))
	for i := range ours {
		pairs[i] = of(ours[i], theirs[i])
	}
	return median(pairs, func(x float64) float64 { return x })
}

func (r *report) write(o options) error {
	if o.metrics {
		if err := r.writeMetrics(); err != nil {
			return err
		}
	}
	calls := [][]string{{"WORKLOAD", "SYSTEM", "P50", "P99", "CALLS/S", "CPU A CALL"}}
	for _, r := range r.Rows {
		calls = append(calls, []string{r.Name, r.System, output.Span(r.P50), output.Span(r.P99), fmt.Sprintf("%.0f", r.Rate), output.Span(r.CPU)})
	}
	starts := [][]string{{"START", "ONE MORE WORKER", "ITS MEMORY (PSS)"}}
	for _, s := range r.Starts {
		starts = append(starts, []string{s.Method, output.Span(s.Seconds), output.Bytes(s.Memory)})
	}
	for _, table := range [][][]string{calls, starts, r.memoryTable(), r.ratioTable(), r.Telemetry.table()} {
		if len(table) > 1 {
			_, _ = fmt.Fprintln(os.Stdout) // if this write fails, output.Table fails too and returns the error
			if err := output.Table(os.Stdout, table); err != nil {
				return err
			}
		}
	}
	return r.save(o.out)
}

func (r *report) save(path string) error {
	if path == "" {
		return nil
	}
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o600)
}

// writeMetrics prints the figures for integration/internal/figures, in the format of `go test -bench`.
func (r *report) writeMetrics() error {
	metrics := r.memoryMetrics()
	maps.Copy(metrics, r.ratioValues())
	for _, s := range r.summaries() {
		metrics[s.name] = s.value
	}
	for _, row := range r.Rows {
		metrics["seconds/"+row.Name+"/"+row.System] = row.P50
		metrics["rate/"+row.Name+"/"+row.System] = row.Rate
		if row.WorkerPeak > 0 {
			metrics["peak-MiB/"+row.Name+"/"+row.System] = float64(row.WorkerPeak) / (1 << 20)
		}
	}
	maps.Copy(metrics, r.Telemetry.metrics())
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		if _, err := fmt.Fprintf(os.Stdout, "BenchmarkCalls\t1\t%.4g %s\n", metrics[name], name); err != nil {
			return err
		}
	}
	return nil
}

// ratioValues returns the ratios for which both rows were measured, by their names.
func (r *report) ratioValues() map[string]float64 {
	values := map[string]float64{}
	for _, t := range ratios() {
		if ours, theirs := r.find(t.ours), r.find(t.beside); ours != nil && theirs != nil {
			values[t.name] = t.of(ours, theirs)
		}
	}
	return values
}

// ratioTable returns a table of the ratios for which both rows were measured.
func (r *report) ratioTable() [][]string {
	table := [][]string{{"RATIO", "IS", "OF"}}
	for _, t := range ratios() {
		if ours, theirs := r.find(t.ours), r.find(t.beside); ours != nil && theirs != nil {
			table = append(table, []string{t.name, fmt.Sprintf("%.3f", t.of(ours, theirs)), t.String()})
		}
	}
	for _, s := range r.summaries() {
		table = append(table, []string{s.name, fmt.Sprintf("%.3f", s.value), s.of})
	}
	return table
}

func (t ratio) of(ours, theirs *row) float64 {
	return pairedMedian(ours.rounds, theirs.rounds, func(a, b figures) float64 { return t.quantity.of(a) / t.quantity.of(b) })
}

func (r *report) find(name rowName) *row {
	for _, row := range r.Rows {
		if row.Name == name.workload && row.System == name.system {
			return row
		}
	}
	return nil
}
