//go:build integration && linux

package integration_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testdisk"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const monitoring = "../packaging/monitoring/"

func prometheusProgram(t *testing.T, name string) string {
	t.Helper()
	for _, where := range []string{"../.bin/" + name, name} {
		if path, err := exec.LookPath(where); err == nil {
			return path
		}
	}
	t.Skipf("%s isn't installed; on Debian `make prometheus` fetches it", name)
	return ""
}

func promtool(t *testing.T, stdin string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), prometheusProgram(t, "promtool"), args...)
	cmd.Stdin, cmd.Env = strings.NewReader(stdin), append(os.Environ(), "TMPDIR="+t.TempDir())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestEachAlertFiresOnItsFaultAlone(t *testing.T) {
	slow.System(t)
	t.Parallel()
	promtool(t, "", "check", "rules", monitoring+"alerts.yml")
	promtool(t, "", "test", "rules", monitoring+"alerts_test.yml")
}

// prometheus is the URL of a server that scrapes one host. Its alerts fire without their delays.
type prometheus string

func scrape(t *testing.T, host observed) prometheus {
	t.Helper()
	rules, err := os.ReadFile(monitoring + "alerts.yml")
	dir, address := t.TempDir(), program.FreeAddress(t)
	for name, text := range map[string][]byte{
		"alerts.yml": regexp.MustCompile(`for: \w+`).ReplaceAll(rules, []byte("for: 0s")),
		"config.yml": fmt.Appendf(nil, `{global: {scrape_interval: 1s, evaluation_interval: 500ms}, rule_files: [alerts.yml],
 scrape_configs: [{job_name: snakepit, authorization: {credentials: %q}, static_configs: [{targets: [%q]}]}]}`, host.readToken(t), strings.TrimPrefix(host.URL, "http://")),
	} {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o600)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	background(t, prometheusProgram(t, "prometheus"), "--config.file", dir+"/config.yml", "--storage.tsdb.path", dir+"/data", "--web.listen-address", address, "--log.level=warn")
	p := prometheus("http://" + address)
	p.await(t, "up == 1")
	return p
}

func (p prometheus) hasResult(query string) bool {
	_, body := fetch(string(p) + "/api/v1/query?query=" + url.QueryEscape(query))
	return strings.Contains(body, `"value":`)
}

func (p prometheus) await(t *testing.T, query string) {
	t.Helper()
	eventuallyWithin(t, commandTimeout, query, func() bool { return p.hasResult(query) })
}

func (p prometheus) wantAlert(t *testing.T, name string, fault func()) {
	t.Helper()
	query := `ALERTS{alertstate="firing",alertname="Snakepit` + name + `"}`
	eventually(t, name+" is quiet", func() bool { return !p.hasResult(query) })
	fault()
	p.await(t, query)
}

// afterKnownLoad has a condition for each metric.
var afterKnownLoad = map[string]string{
	"calls_total":                     `{tool="spend",reason="ok"} == 11 and on () snakepit_calls_total{reason="python_exception"} == 1`,
	"call_duration_seconds":           `_bucket{tool="spend",le="33.554432"} == 12`,
	"call_queue_duration_seconds":     `_count == 15`,
	"calls_open":                      `== 4`,
	"calls_queued":                    `== 1`,
	"call_retries_total":              `== 0`,
	"calls_refused_total":             `{reason="tool_not_found"} == 1`,
	"io_bytes_total":                  `{direction="out"} == 11`,
	"pool_ready":                      `== 1`,
	"pool_size":                       `== 3`,
	"workers":                         `{state="ready"} == 3`,
	"slots":                           `== 3`,
	"slots_busy":                      `== 3`,
	"worker_replacements_total":       `{cause="failure"} == 0`,
	"worker_memory_bytes":             `> 3 * 15e6 < 3 * 200e6`,
	"worker_cpu_seconds_total":        `> 0.1 < 60`,
	"breaker_open":                    `== 0`,
	"build_info":                      `{node="n1"} == 1`,
	"sessions":                        `== 1`,
	"sessions_limit":                  `== 100000`,
	"sessions_used_ratio":             `< 0.01`,
	"shims":                           `== 1`,
	"events_total":                    `{kind="worker_ready"} == 3`,
	"telemetry_dropped_total":         `{cause="invalid"} == 0`,
	"memory_sessions":                 `{state="awake"} == 0`,
	"memory_checkpoint_bytes":         `== 0`,
	"memory_unsaved_seconds":          `== 0`,
	"memory_unreplicated_sessions":    `== 0`,
	"memory_missing_sessions":         `== 0`,
	"memory_damaged_chunks_total":     `== 0`,
	"memory_unloadable_sessions":      `== 0`,
	"memory_unpicklable_sessions":     `== 0`,
	"memory_store_bytes":              `== 0`,
	"memory_store_limit_bytes":        `== 64 * 2^30`,
	"memory_store_used_ratio":         `== 0`,
	"memory_store_checkpoints":        `== 0`,
	"memory_store_chunks":             `== 0`,
	"memory_checkpoints_total":        `== 0`,
	"memory_failed_checkpoints_total": `== 0`,
	"memory_written_bytes_total":      `== 0`,
	"memory_checkpoint_seconds_total": `== 0`,
	"memory_tool_seconds_total":       `== 0`,
	"memory_wakes_total":              `== 0`,
	"memory_moves_total":              `== 0`,
	"memory_lost_calls_total":         `== 0`,
	"memory_uncounted_losses_total":   `== 0`,
	"disk_free_bytes":                 `> 0 < snakepit_disk_size_bytes`,
	"disk_size_bytes":                 `> 1e6`,
	"disk_write_seconds":              `< 10`,
	"disk_failing":                    `== 0`,
	"backup_failing":                  `== 0`,
	"lease_held":                      `== 1`,
	"nodes":                           `{status="up"} == 1`,
	"calls_forwarded_total":           `== 0`,
	"raft_leader":                     `== 1`,
	"raft_term":                       `>= 1`,
	"raft_commit_index":               `>= snakepit_raft_applied_index`,
	"raft_applied_index":              `> 2`,
}

func TestPrometheusSeesAKnownLoadAndAlertsOnFaults(t *testing.T) {
	slow.System(t)
	t.Parallel()
	p := newPlace(t)
	more := append(knobs("node=n1", "queue_size=1", "queue_timeout=5m", "call_timeout=10m", "auto_prefetch=false", "slots=1"), "--workers", "3")
	first := p.memberOn(t, "n1", seat{"127.0.0.1:0", "n1", p.adapter(t, "observed.py"), more})
	sp := observe(t, first.server)
	prom := scrape(t, sp)
	for range 10 {
		sp.mustCall(t.Context(), t, "spend", map[string]any{"n": 2})
	}
	sp.mustCall(t.Context(), t, "spend", map[string]any{"n": 3}, snakepit.Session("s"))
	_ = sp.Call(t.Context(), "spend", map[string]any{"n": -1}, nil)
	_ = sp.Call(t.Context(), "absent", nil, nil)
	var waiting sync.WaitGroup
	defer waiting.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range 4 {
		waiting.Go(func() { _ = sp.Call(ctx, "wait", nil, nil) })
	}
	reference, err := os.ReadFile("../docs/reference/metrics.md")
	rows := regexp.MustCompile("(?m)^\\| `snakepit_(\\w+)` \\| (?:counter|gauge|histogram) ").FindAllStringSubmatch(string(reference), -1)
	if len(rows) == 0 {
		t.Fatalf("the reference lists no metrics: %v", err)
	}
	for _, row := range rows {
		name, condition := "snakepit_"+row[1], afterKnownLoad[row[1]]
		if isOfJobs(name) || isOfGPUs(name) {
			continue
		}
		if prom.await(t, name+condition); condition == "" {
			t.Errorf("%s has no condition", name)
		}
	}
	prom.await(t, `snakepit_adapter_tokens_total{model="small"} == 23 and on () snakepit_adapter_models == 9`)
	_, page := sp.get(t, "/metrics")
	promtool(t, page, "check", "metrics")

	prom.wantAlert(t, "QueueFull", func() {
		if err := sp.Call(ctx, "wait", nil, nil); errdefs.ReasonOf(err) != errdefs.QueueFull {
			t.Error(err)
		}
	})
	prom.wantAlert(t, "WorkersDying", func() { sp.signalWorkers(t, syscall.SIGKILL) })
	prom.await(t, `snakepit_worker_replacements_total{cause="failure"} == 3`)
	cancel()
	prom.wantDashboard(t, func(query string) bool { return !isOfJobs(query) && !isOfGPUs(query) })

	others := []*member{p.member(t, "n2", first), p.member(t, "n3", first)}
	p.awaitThreeVoters(t)
	prom.wantAlert(t, "NoMajority", func() {
		for _, m := range others {
			m.stop(t, syscall.SIGKILL)
		}
		sp.awaitPage(t, "/readyz", http.StatusServiceUnavailable, "no_quorum")
		sp.awaitPage(t, "/readyz/pools", http.StatusOK, "ok")
	})
}

// isOfJobs reports whether a query needs a store of jobs, which a cluster without a database lacks.
func isOfJobs(query string) bool { return strings.Contains(query, "snakepit_jobs") }

// isOfGPUs reports whether a query needs workers with GPUs. gpus_test.go checks those metrics.
func isOfGPUs(query string) bool { return strings.Contains(query, "snakepit_gpu_") }

func TestPrometheusSeesStoredJobs(t *testing.T) {
	slow.System(t)
	t.Parallel()
	d := choreDoors(t)
	prom := scrape(t, d.observed)
	d.must(t, "result", strings.TrimSpace(d.must(t, "submit", "user")))
	d.must(t, "submit", "user", "--after", "1h")
	for _, condition := range []string{`{state="queued"} == 1`, `_ended_total{state="done"} == 1`, `_bytes > 0`, `_paused == 0`, `_oldest_due_seconds == 0`} {
		prom.await(t, "snakepit_jobs"+condition)
	}
	prom.wantDashboard(t, isOfJobs)
	_, page := d.get(t, "/metrics")
	promtool(t, page, "check", "metrics")
	d.must(t, "jobs", "pause")
	d.must(t, "submit", "user")
	prom.await(t, "snakepit_jobs_oldest_due_seconds > 0 and snakepit_jobs_paused == 1")
}

// wantDashboard checks that each chosen query of the dashboard has something to draw.
func (p prometheus) wantDashboard(t *testing.T, isChosen func(query string) bool) {
	t.Helper()
	text, err := os.ReadFile(monitoring + "dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	type panel struct{ Targets []struct{ Expr string } }
	for _, panel := range decode[struct{ Panels []panel }](t, string(text)).Panels {
		for _, target := range panel.Targets {
			if isChosen(target.Expr) {
				p.await(t, strings.NewReplacer("$instance", ".*", "$pool", ".*", "$__rate_interval", "5m").Replace(target.Expr))
			}
		}
	}
}

func TestAFullDiskFiresItsAlert(t *testing.T) {
	slow.System(t)
	t.Parallel()
	p := newPlace(t)
	disk := filepath.Join(p.dir, "data")
	testdisk.Mount(t, disk, "64m")
	scrape(t, p.observed(t, "pool_size=1")).wantAlert(t, "DiskFull", func() { testdisk.FillUp(t, disk) })
}

func TestAdapterMetricsSurviveAReloadAndGaugesARestart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	sp := p.observed(t, "pool_size=1", "stop_timeout=20s", "orphan_grace=1m")
	sp.mustCall(t.Context(), t, "spend", map[string]any{"n": 5})
	p.must(t, "reload", "--host", sp.Socket)
	for _, line := range []string{`tokens_total{model="small",pool="default"} 5`, `closes_total{pool="default"} 1`, `models{pool="default"} 3`} {
		sp.awaitPage(t, "/metrics", http.StatusOK, line)
	}
	sp.stop(t, syscall.SIGKILL)
	p.observed(t, "pool_size=1", "stop_timeout=20s").awaitPage(t, "/metrics", http.StatusOK, `models{pool="default"} 3`)
}

// SNAKEPIT_TEST_CALLS=1000000 makes it a million of each.
func TestAnAdapterWithEverNewNamesAndLabelsGrowsNothing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	n, _ := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_CALLS"))
	n = max(n, 100_000)
	sp := newPlace(t).observed(t, "pool_size=1", "call_timeout=10m")
	var grown int
	if err := sp.Call(t.Context(), "flood", map[string]any{"n": n}, &grown); err != nil || grown > 16<<10 {
		t.Error(err, grown)
	}
	var page string
	eventually(t, "every token is counted", func() bool {
		_, page = sp.get(t, "/metrics")
		return strings.Contains(page, fmt.Sprintf(`tokens_total{overflow="true",pool="default"} %g`, float64(n-200)))
	})
	series := strings.Count(page, "\nsnakepit_adapter_")
	if t.Logf("the worker has grown by %d KiB; %d series", grown, series); series > 200+128 {
		t.Error("too many series")
	}
}
