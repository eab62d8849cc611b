package top

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/stats"
)

// sample is what one look at the host has shown.
type sample struct {
	at      time.Time
	status  backend.Status
	workers []backend.WorkerStatus
	err     error // why it showed nothing
}

// of keeps what belongs to one pool; all of it when the name is empty.
func (s sample) of(pool string) sample {
	if pool != "" {
		s.status.Pools = slices.DeleteFunc(slices.Clone(s.status.Pools), func(p backend.PoolStatus) bool { return p.Name != pool })
		s.workers = slices.DeleteFunc(slices.Clone(s.workers), func(w backend.WorkerStatus) bool { return w.Pool != pool })
	}
	return s
}

// curveLength is how many samples a curve shows.
const curveLength = 40

// view is what `top` shows: the newest sample, and what changed since the sample before.
type view struct {
	workers bool
	charts  bool // the charts stand in the place of the table
	ascii   bool

	before, now *sample
	silent      error // why the newest look showed nothing
	rate, p99   []float64

	errors, queued, memory []float64
}

func newView(workers, ascii bool) *view { return &view{workers: workers, ascii: ascii} }

// add takes a new sample. If the sample comes from another host, or the host has restarted, the
// earlier samples are no longer compared with it.
func (v *view) add(s sample) {
	v.silent = s.err
	if s.err != nil {
		return
	}
	v.before, v.now = v.now, &s
	if v.before == nil || !v.before.status.StartedAt.Equal(s.status.StartedAt) {
		v.before = nil
		return
	}
	var all poolRates
	var run stats.Histogram
	var queued, memory float64
	for _, p := range s.status.Pools {
		r := v.rates(p)
		all.calls += r.calls
		all.errors += r.errors
		queued += float64(p.Queued)
		run = merge(run, r.run)
	}
	for _, w := range s.workers {
		memory += float64(w.RSSBytes)
	}
	v.rate = withValue(v.rate, all.calls)
	v.errors = withValue(v.errors, all.errors)
	v.p99 = withValue(v.p99, run.Quantile(0.99).Seconds())
	v.queued = withValue(v.queued, queued)
	v.memory = withValue(v.memory, memory)
}

// withValue appends a value to a chart's values, and keeps the newest chartLength of them.
func withValue(values []float64, value float64) []float64 {
	return tail(append(values, value), chartLength)
}

func tail(list []float64, n int) []float64 { return list[max(len(list)-n, 0):] }

// merge puts two histograms together.
func merge(a, b stats.Histogram) stats.Histogram {
	out := stats.Histogram{Sum: a.Sum + b.Sum, Max: max(a.Max, b.Max), Buckets: slices.Concat(a.Buckets, b.Buckets)}
	slices.SortFunc(out.Buckets, func(a, b stats.Bucket) int { return int(a.From - b.From) })
	return out
}

// press handles a key, and reports whether the view stays open.
func (v *view) press(key byte) bool {
	const ctrlC, ctrlD = 3, 4
	switch key {
	case 'q', 'Q', ctrlC, ctrlD:
		return false
	case 'p', 'P':
		v.workers, v.charts = false, false
	case 'w', 'W':
		v.workers, v.charts = true, false
	case 'c', 'C':
		v.charts = true
	}
	return true
}

// poolRates is what became of a pool's calls between two samples.
type poolRates struct {
	calls, errors float64 // a second, of the calls that ended
	queue, run    stats.Histogram
}

// elapsed is the time between the two samples; zero without a first.
func (v *view) elapsed() float64 {
	if v.before == nil {
		return 0
	}
	return v.now.at.Sub(v.before.at).Seconds()
}

func (v *view) rates(p backend.PoolStatus) poolRates {
	if v.elapsed() <= 0 {
		return poolRates{}
	}
	var old backend.PoolStatus
	if i := slices.IndexFunc(v.before.status.Pools, func(o backend.PoolStatus) bool { return o.Name == p.Name }); i >= 0 {
		old = v.before.status.Pools[i]
	}
	failed := perSecond(total(p.Errors), total(old.Errors), v.elapsed())
	return poolRates{
		calls: perSecond(p.OK, old.OK, v.elapsed()) + failed, errors: failed,
		queue: p.QueueTime.Histogram.Since(old.QueueTime.Histogram), run: p.RunTime.Histogram.Since(old.RunTime.Histogram),
	}
}

// workerRate is how many calls a second were started on a worker.
func (v *view) workerRate(w backend.WorkerStatus) float64 {
	if v.elapsed() <= 0 {
		return 0
	}
	var old uint64
	if i := slices.IndexFunc(v.before.workers, func(o backend.WorkerStatus) bool { return o.ID == w.ID }); i >= 0 {
		old = v.before.workers[i].Calls
	}
	return perSecond(w.Calls, old, v.elapsed())
}

func perSecond(now, before uint64, elapsed float64) float64 {
	if now < before {
		return 0
	}
	return float64(now-before) / elapsed
}

func total(counts map[string]uint64) (n uint64) {
	for _, c := range counts {
		n += c
	}
	return n
}

// screen is the view, cut to the size of a terminal.
func (v *view) screen(width, height int) []string {
	lines := append(v.head(), v.table()...)
	if v.charts {
		head := v.head()
		lines = slices.Concat(head, v.chartLines(width, height-len(head)-1))
	}
	keys := "q quit   p pools   w workers   c charts"
	if room := height - 1; len(lines) > room {
		left := len(lines) - max(room-1, 0)
		lines = append(lines[:max(room-1, 0)], fmt.Sprintf("… and %d more", left))
	}
	lines = append(lines, keys)
	for i, line := range lines {
		lines[i] = cut(line, width)
	}
	return lines[:min(len(lines), max(height, 1))]
}

func cut(line string, width int) string {
	if r := []rune(line); len(r) > width {
		return string(r[:max(width, 0)])
	}
	return line
}

// head is what is above the table: the host, and the curves.
func (v *view) head() []string {
	var lines []string
	if v.silent != nil {
		lines = append(lines, "the host doesn't answer: "+output.Cell(v.silent.Error()))
	}
	if v.now == nil {
		return append(lines, "")
	}
	st := v.now.status
	lines = append(lines, fmt.Sprintf("%s   node %s, %s, pid %d, up %s, %s", v.now.at.Local().Format(time.TimeOnly),
		output.Cell(st.Node), output.Cell(st.State), st.PID, output.Age(st.StartedAt, v.now.at), output.Count(st.SessionCount, "session", "s")))
	if n := len(v.rate); n > 0 {
		lines = append(lines, fmt.Sprintf("calls/s %s %s   p99 %s %s",
			curve(v.rate, v.ascii), rateText(v.rate[n-1]), curve(v.p99, v.ascii), output.Span(v.p99[n-1])))
	}
	return append(lines, "")
}

func (v *view) table() []string {
	if v.now == nil {
		return nil
	}
	rows := v.poolRows()
	if v.workers {
		rows = v.workerRows()
	}
	var b bytes.Buffer
	_ = output.Table(&b, rows) // to memory
	return strings.Split(strings.TrimRight(b.String(), "\n"), "\n")
}

func (v *view) poolRows() [][]string {
	rows := [][]string{{"POOL", "READY", "BUSY", "QUEUED", "CALLS/S", "ERRORS/S", "QUEUE P99", "RUN P50", "RUN P99", "BREAKER"}}
	for _, p := range v.now.status.Pools {
		r := v.rates(p)
		rows = append(rows, []string{
			p.Name, p.ReadyText(), fmt.Sprintf("%d/%d", p.Busy, p.Slots), strconv.Itoa(p.Queued),
			v.known(rateText(r.calls)), v.known(rateText(r.errors)),
			quantileText(r.queue, 0.99), quantileText(r.run, 0.5), quantileText(r.run, 0.99), p.Breaker.Text(v.now.at),
		})
	}
	return rows
}

func (v *view) workerRows() [][]string {
	rows := [][]string{{"WORKER", "STATE", "BUSY", "CALLS/S", "CALLS", "ERRORS", "LAST", "SESSIONS", "MEMORY", "AGE"}}
	for _, w := range v.now.workers {
		rows = append(rows, []string{
			w.ID, w.State, fmt.Sprintf("%d/%d", w.Busy, w.Slots), v.known(rateText(v.workerRate(w))), strconv.FormatUint(w.Calls, 10),
			strconv.FormatUint(w.Errors, 10), w.LastError, strconv.Itoa(w.SessionCount), output.Bytes(w.RSSBytes), output.Age(w.StartedAt, v.now.at),
		})
	}
	return rows
}

// known is empty for a rate before there are two samples.
func (v *view) known(text string) string {
	if v.before == nil {
		return ""
	}
	return text
}

func quantileText(h stats.Histogram, q float64) string {
	return output.SpanOf(h.Count(), h.Quantile(q).Seconds())
}

func rateText(r float64) string {
	if r > 0 && r < 10 {
		return strconv.FormatFloat(r, 'f', 1, 64)
	}
	return strconv.FormatFloat(r, 'f', 0, 64)
}

// curve draws values in as many cells, from zero to the highest.
func curve(values []float64, ascii bool) string {
	steps := []rune("▁▂▃▄▅▆▇█")
	if ascii {
		steps = []rune("_.-:=+*#")
	}
	values = tail(values, curveLength)
	top := slices.Max(values)
	var b strings.Builder
	for _, x := range values {
		step := 0
		if top > 0 {
			step = min(int(x/top*float64(len(steps))), len(steps)-1)
		}
		b.WriteRune(steps[step])
	}
	return b.String()
}

// asciiOnly reports whether the locale says that a terminal can show only ASCII.
func asciiOnly(getenv func(string) string) bool {
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if v := strings.ToLower(getenv(name)); v != "" {
			return !strings.Contains(v, "utf-8") && !strings.Contains(v, "utf8")
		}
	}
	return true
}

// Report is a sample in JSON.
type Report struct {
	At       time.Time `json:"at" doc:"when the sample was taken"`
	Interval float64   `json:"interval" doc:"seconds since the previous sample"`
	Node     string    `json:"node" doc:"the host's name"`
	State    string    `json:"state" doc:"the host's state"`
	Pools    []Pool    `json:"pools" doc:"the pools"`
	Workers  []Worker  `json:"workers" doc:"the workers"`
}

// Pool is a pool of a [Report].
type Pool struct {
	Name     string  `json:"name" doc:"the pool's name"`
	Size     int     `json:"size" doc:"workers that it should have"`
	Ready    int     `json:"ready" doc:"workers that can take calls"`
	Busy     int     `json:"busy" doc:"slots in use"`
	Slots    int     `json:"slots" doc:"slots of all ready workers"`
	Queued   int     `json:"queued" doc:"calls that wait"`
	Calls    float64 `json:"calls_per_second" doc:"calls that ended, per second"`
	Errors   float64 `json:"errors_per_second" doc:"calls that failed, per second"`
	QueueP99 float64 `json:"queue_p99" doc:"seconds; 99 % of the calls waited at most this"`
	RunP50   float64 `json:"run_p50" doc:"seconds; half of the calls ran at most this"`
	RunP99   float64 `json:"run_p99" doc:"seconds; 99 % of the calls ran at most this"`
}

// Worker is a worker of a [Report].
type Worker struct {
	ID           string  `json:"id" doc:"the worker's id"`
	Pool         string  `json:"pool" doc:"its pool"`
	State        string  `json:"state" doc:"as in snakepit workers"`
	Slots        int     `json:"slots" doc:"calls that it can run at once"`
	Busy         int     `json:"busy" doc:"slots in use"`
	Calls        float64 `json:"calls_per_second" doc:"calls that were started, per second"`
	Errors       uint64  `json:"errors" doc:"calls that ended with an error, since it started"`
	SessionCount int     `json:"session_count" doc:"sessions that have their home here"`
	RSSBytes     uint64  `json:"rss_bytes" doc:"resident memory; 0: unknown"`
}

func (v *view) report() Report {
	out := Report{
		At: v.now.at, Interval: v.elapsed(), Node: v.now.status.Node, State: v.now.status.State,
		Pools: []Pool{}, Workers: []Worker{},
	}
	for _, p := range v.now.status.Pools {
		r := v.rates(p)
		out.Pools = append(out.Pools, Pool{
			Name: p.Name, Size: p.Size, Ready: p.Ready, Busy: p.Busy, Slots: p.Slots, Queued: p.Queued, Calls: r.calls, Errors: r.errors,
			QueueP99: backend.Seconds(r.queue.Quantile(0.99)), RunP50: backend.Seconds(r.run.Quantile(0.5)), RunP99: backend.Seconds(r.run.Quantile(0.99)),
		})
	}
	for _, w := range v.now.workers {
		out.Workers = append(out.Workers, Worker{
			ID: w.ID, Pool: w.Pool, State: w.State, Slots: w.Slots, Busy: w.Busy, Calls: v.workerRate(w),
			Errors: w.Errors, SessionCount: w.SessionCount, RSSBytes: w.RSSBytes,
		})
	}
	return out
}
