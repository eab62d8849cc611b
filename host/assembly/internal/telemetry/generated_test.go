package telemetry_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/host/events"
)

var update = flag.Bool("update", false, "rewrite docs/reference/metrics.md and the dashboard")

const monitoring = "../../../../packaging/monitoring/"

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func wantFile(t *testing.T, path, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if readFile(t, path) != want {
		t.Errorf("%s is stale: go test ./host/assembly/internal/telemetry -update", path)
	}
}

type alert struct {
	Alert, Expr         string
	Labels, Annotations map[string]string
}

func alerts(t *testing.T) []alert {
	t.Helper()
	var file struct{ Groups []struct{ Rules []alert } }
	if err := yaml.Unmarshal([]byte(readFile(t, monitoring+"alerts.yml")), &file); err != nil {
		t.Fatal(err)
	}
	return file.Groups[0].Rules
}

func TestEachAlertHasATestAndAdviceAndUsesTheCatalogue(t *testing.T) {
	known := map[string]bool{}
	for _, g := range telemetry.Catalogue() {
		for _, m := range g.Metrics {
			known[m.Name] = true
		}
	}
	for _, a := range alerts(t) {
		if !strings.Contains(readFile(t, monitoring+"alerts_test.yml"), `"`+a.Alert+`"`) || a.Annotations["description"] == "" {
			t.Errorf("%s lacks a test or a description", a.Alert)
		}
		for _, name := range regexp.MustCompile(`snakepit_\w+`).FindAllString(a.Expr, -1) {
			if !known[name] {
				t.Errorf("%s uses %s", a.Alert, name)
			}
		}
	}
}

func TestDocsHaveTheCatalogue(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Metrics, events and alerts\n\n[telemetry.md](../telemetry.md) says how to collect these. " +
		"This page is written by `go test ./host/assembly/internal/telemetry -update`.\n")
	b.WriteString("\n## All metrics\n")
	for _, g := range telemetry.Catalogue() {
		fmt.Fprintf(&b, "\n### %s\n\nOn %s.\n\n| name | type | unit | labels | meaning |\n|---|---|---|---|---|\n", g.Title, g.Where)
		for _, m := range g.Metrics {
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", m.Name, m.Type, m.Unit, strings.Join(m.Labels, ", "), m.Help)
		}
	}
	b.WriteString("\n## All events\n\nIn a cluster, every node reports the events about nodes, leaders and sessions. Any other event is reported only by the host on which it happens.\n\n| kind | of a pool | fields | when |\n|---|---|---|---|\n")
	for _, e := range events.Catalogue() {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", e.Kind, map[bool]string{true: "yes"}[e.OfPool], strings.Join(e.Fields, ", "), e.When)
	}
	b.WriteString("\n## What to do about an alert\n")
	for _, a := range alerts(t) {
		fmt.Fprintf(&b, "\n**%s** (%s). %s\n%s\n", a.Alert, a.Labels["severity"], a.Annotations["summary"], a.Annotations["description"])
	}
	wantFile(t, "../../../../docs/reference/metrics.md", b.String())
}

type object = map[string]any

var datasource = object{"type": "prometheus", "uid": "${datasource}"}

func TestDashboardHasTheCatalogue(t *testing.T) {
	var panels []object
	place := func(p object, x, y, w, h int) {
		p["id"], p["gridPos"] = len(panels)+1, object{"x": x, "y": y, "w": w, "h": h}
		panels = append(panels, p)
	}
	y := 0
	for _, g := range telemetry.Catalogue() {
		place(object{"type": "row", "title": g.Title, "collapsed": false, "panels": []object{}}, 0, y, 24, 1)
		for i, m := range g.Metrics {
			place(panel(m), i%3*8, y+1+i/3*8, 8, 8)
		}
		y += 1 + (len(g.Metrics)+2)/3*8
	}
	variables := []object{{"name": "datasource", "type": "datasource", "query": "prometheus"}}
	for _, label := range []string{"instance", "pool"} {
		variables = append(variables, object{
			"name": label, "type": "query", "datasource": datasource, "query": "label_values(snakepit_pool_size, " + label + ")",
			"refresh": 2, "multi": true, "includeAll": true, "allValue": ".*", "current": object{"text": "All", "value": "$__all"},
		})
	}
	text, err := json.MarshalIndent(object{
		"uid": "snakepit", "title": "Snakepit", "schemaVersion": 39, "refresh": "30s", "graphTooltip": 1,
		"time": object{"from": "now-1h", "to": "now"}, "templating": object{"list": variables}, "panels": panels,
	}, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	wantFile(t, monitoring+"dashboard.json", string(text)+"\n")
}

func panel(m telemetry.Metric) object {
	title := strings.NewReplacer("snakepit_", "", "_total", " a second", "_", " ").Replace(m.Name)
	unit := map[string]string{"s": "s", "By": "bytes"}[m.Unit]
	if m.Type == telemetry.Counter {
		unit = map[string]string{"s": "percentunit", "By": "Bps"}[m.Unit]
	}
	return object{
		"type": "timeseries", "title": strings.ToUpper(title[:1]) + title[1:], "description": m.Help, "datasource": datasource, "targets": queries(m),
		"fieldConfig": object{"defaults": object{"unit": cmp.Or(unit, "short"), "min": 0}, "overrides": []object{}},
	}
}

func queries(m telemetry.Metric) (all []object) {
	labels, selector := m.Labels, `{instance=~"$instance"}`
	if slices.Contains(labels, "pool") {
		selector = `{instance=~"$instance",pool=~"$pool"}`
	}
	if m.Type == telemetry.Gauge || len(labels) == 0 {
		labels = append([]string{"instance"}, labels...)
	}
	by := strings.Join(labels, ", ")
	add := func(prefix, expr string) {
		all = append(all, object{"refId": string(rune('A' + len(all))), "expr": expr, "legendFormat": prefix + "{{" + strings.Join(labels, "}} {{") + "}}"})
	}
	switch m.Type {
	case telemetry.Gauge:
		add("", m.Name+selector)
	case telemetry.Counter:
		expr := fmt.Sprintf("sum by (%s) (rate(%s%s[$__rate_interval]))", by, m.Name, selector)
		if slices.Contains(labels, "kind") { // most kinds of events never happen
			expr += " != 0"
		}
		add("", expr)
	case telemetry.Histogram:
		for _, p := range []string{"50", "99"} {
			add("p"+p+" ", fmt.Sprintf("histogram_quantile(0.%s, sum by (le, %s) (rate(%s_bucket%s[$__rate_interval])))", p, by, m.Name, selector))
		}
	}
	return all
}
