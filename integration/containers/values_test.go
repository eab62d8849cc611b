//go:build integration && linux

package containers_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.yaml.in/yaml/v3"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// These subtests need neither root nor an image.
func TestChartRendersItsValues(t *testing.T) {
	slow.System(t)
	useTools(t)
	t.Setenv("HOME", t.TempDir())
	t.Run("knobs", func(t *testing.T) { testKnobs(rig{t}) })
	t.Run("tls", func(t *testing.T) { testTLS(rig{t}) })
	t.Run("grace", func(t *testing.T) { testGracePeriod(rig{t}) })
	t.Run("usual", func(t *testing.T) { testUsualValues(rig{t}) })
	t.Run("aliases", func(t *testing.T) { testAliases(rig{t}) })
}

// objects are what a chart renders, by KIND/NAME.
type objects map[string]any

const (
	podPath       = "StatefulSet/snakepit spec template spec "
	containerPath = podPath + "containers 0 "
)

// at follows keys and indexes with spaces between them.
func (o objects) at(path string) any {
	var found any = map[string]any(o)
	for step := range strings.FieldsSeq(path) {
		if list, isList := found.([]any); isList {
			i, _ := strconv.Atoi(step)
			found = list[i]
			continue
		}
		fields, _ := found.(map[string]any)
		found = fields[step]
	}
	return found
}

func (r rig) render(chart, values string) objects {
	r.Helper()
	all := objects{}
	for text := range strings.SplitSeq(r.run("helm", "template", "snakepit", chart, "-f", r.write(r.TempDir(), "values.yaml", values)), "\n---\n") {
		var one map[string]any
		r.check(yaml.Unmarshal([]byte(text), &one))
		name := fmt.Sprint(one["kind"], "/", objects(one).at("metadata name"))
		if all[name] != nil {
			r.Fatalf("two objects are called %s", name)
		}
		all[name] = one
	}
	return all
}

func (r rig) wantFields(o objects, fields map[string]string) {
	r.Helper()
	for path, want := range fields {
		if got := fmt.Sprint(o.at(path)); got != want {
			r.Errorf("%s is %s, want %s", path, got, want)
		}
	}
}

// load loads an image's file with the flags that the chart makes of knobs.
func (r rig) load(file, knobs string) *config.Config {
	r.Helper()
	src := config.Sources{File: "snakepit.yaml", YAML: []byte("{" + file + "}")}
	args, _ := r.render("packaging/chart", "{image: a, knobs: {log_level: null, "+knobs+"}}").at(containerPath + "args").([]any)
	for _, arg := range args[2:] {
		src.Flags = append(src.Flags, config.Flag{Name: "--set", Pair: strings.TrimPrefix(fmt.Sprint(arg), "--set=")})
	}
	loaded, err := config.Load(src)
	r.check(err)
	return loaded
}

func (r rig) wantSame(what string, got, want *config.Config) {
	r.Helper()
	if diff := cmp.Diff(want.Pools, got.Pools, cmpopts.IgnoreUnexported(config.Pool{}), cmpopts.EquateEmpty()); diff != "" {
		r.Errorf("%s (-file +chart):\n%s", what, diff)
	}
}

func testKnobs(r rig) {
	const sample = "adapter: tools.py, "
	cases := []string{
		"sandbox: {preload: [json]}", "sandbox: {}", "sandbox: off, max_size: off, slots: null",
		"heartbeat: {enabled: false, interval: 3s}, Crash-Barrier: {exit_codes: [1, 2]}, limit: {memory: 1073741824}, session: {ttl: 2h}",
		`inherit_env: [], packages: ["six>=1,<3"], mcp_tools: [12345678], socket: /tmp/s, socket_group: staff, socket_mode: 0660, trace_ratio: 0`,
		`adapter_args: {sizes: [1, 2], deep: {a: b}}, mcp_instructions: "one, \"two\"\nthree"`, "pool_config: {slots: 2}",
	}
	for _, mode := range []string{"600", "660", "666", "0600", "0666", "0o660", `"660"`, `"0660"`} {
		cases = append(cases, "socket: /tmp/s, socket_mode: "+mode)
	}
	for _, k := range config.Knobs() {
		if k.Kind != config.TextMap && k.Kind != config.ValueMap && k.Kind != config.Counts {
			continue
		}
		cases = append(cases, k.Name+": {}")
		for _, alias := range k.Aliases {
			cases = append(cases, alias.Name+": {}")
		}
	}
	for _, knobs := range cases {
		through := r.load(sample, knobs)
		r.wantSame(knobs, through, r.load(sample+knobs, ""))
		if name, isMap := strings.CutSuffix(knobs, ": {}"); isMap {
			r.contains(fmt.Sprint(r.render("packaging/chart", "{image: a, knobs: {"+knobs+"}}").at(containerPath+"args")), "--set="+name+"=")
		}
	}
	r.wantSame("the only pool", r.load(sample, "pools: {default: {slots: 2}}"), r.load(sample+"slots: 2", ""))
	const pools = "pools: [{name: a, adapter: a.py, retry: {max_attempts: 5}}, {name: b, adapter: b.py, env: {A: b}}]"
	r.wantSame(pools, r.load("pools: {a: {adapter: a.py}}", pools), r.load(pools, ""))
}

func testTLS(r rig) {
	for knobs, want := range map[string]string{
		"": "auto", "http_tls_auto: true": "auto", "http_plain: true": "plain", "http_tls_auto: false": "plain",
		"http_tls_cert: c, http_tls_key: k": "", "http_plain: false": "",
	} {
		c := r.load("adapter: tools.py", knobs)
		if c.HTTPTLSAuto != (want == "auto") || c.HTTPPlain != (want == "plain") {
			r.Errorf("with {%s}, http_tls_auto is %t and http_plain %t", knobs, c.HTTPTLSAuto, c.HTTPPlain)
		}
	}
	r.contains(fmt.Sprint(r.load("adapter: tools.py", "http_hosts: [a, b]").HTTPHosts), "[a b snakepit snakepit.default snakepit.default.svc ")
	const ingress = "{image: a, ingress: {enabled: true, annotations: {a: b}, hosts: [{host: tools.example.com}]}, knobs: {%s}}"
	encrypted, plain := r.render("packaging/chart", fmt.Sprintf(ingress, "")), r.render("packaging/chart", fmt.Sprintf(ingress, "http_plain: true"))
	r.contains(fmt.Sprint(encrypted.at(containerPath+"args")), ",tools.example.com")
	r.wantFields(encrypted, map[string]string{
		"Service/snakepit spec ports 0 appProtocol": "https", "Ingress/snakepit metadata annotations": "map[a:b nginx.ingress.kubernetes.io/backend-protocol:HTTPS]",
	})
	r.wantFields(plain, map[string]string{"Service/snakepit spec ports 0 appProtocol": "<nil>", "Ingress/snakepit metadata annotations": "map[a:b]"})
}

func testGracePeriod(r rig) {
	for timeout, want := range map[string]string{"null": "960", "500ms": "60", "10s": "60", "60s": "190", "90": "280", "1m30s": "280", "2 minutes": "370", "0.5h": "5410"} {
		o := r.render("packaging/chart", "{image: a, knobs: {shutdown_timeout: "+timeout+"}}")
		r.wantFields(o, map[string]string{podPath + "terminationGracePeriodSeconds": want})
	}
	for knobs, want := range map[string]string{
		"stream_timeout: 1h": "3660", "stream_timeout: never": "2592060", "call_timeout: 1h": "3660", "stream_timeout: 1h, shutdown_timeout: 10s": "60",
	} {
		r.wantFields(r.render("packaging/chart", "{image: a, knobs: {"+knobs+"}}"), map[string]string{podPath + "terminationGracePeriodSeconds": want})
	}
}

const usualValues = `image: {repository: tools, tag: 20240101, pullPolicy: Always}
commonLabels: {team: ml}
commonAnnotations: {owner: ann}
podLabels: {tier: tools, app.kubernetes.io/name: other}
service: {type: NodePort, port: 80, nodePort: 30080, externalTrafficPolicy: Local, annotations: {a: b}}
ingress: {enabled: true, className: nginx, hosts: [{host: tools.example.com}], tls: [{secretName: tls}]}
networkPolicy: {enabled: true, httpFrom: [{podSelector: {}}]}
serviceAccount: {create: true, annotations: {role: backups}}
securityContext: {readOnlyRootFilesystem: false}
livenessProbe: {failureThreshold: 9}
`

func testUsualValues(r rig) {
	values := usualValues + `serviceMonitor: {enabled: true, labels: {release: prometheus}}
priorityClassName: high
runtimeClassName: gvisor
initContainers: [{name: first, image: a}]
extraContainers: [{name: proxy, image: a}]
topologySpreadConstraints: [{maxSkew: 2, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}]
`
	r.run("helm", "lint", "--strict", "packaging/chart", "-f", r.write(r.TempDir(), "values.yaml", values))
	o := r.render("packaging/chart", values)
	const selector = "map[app.kubernetes.io/instance:snakepit app.kubernetes.io/name:snakepit]"
	r.wantFields(o, map[string]string{
		"StatefulSet/snakepit spec selector matchLabels":                  selector,
		"StatefulSet/snakepit spec serviceName":                           "snakepit-nodes",
		"StatefulSet/snakepit spec volumeClaimTemplates 0 metadata":       "map[name:data]",
		"StatefulSet/snakepit spec template metadata labels":              strings.Replace(selector, "]", " team:ml tier:tools]", 1),
		"Secret/snakepit-cluster metadata labels team":                    "ml",
		"Service/snakepit metadata annotations":                           "map[a:b owner:ann]",
		"Service/snakepit spec ports 0 port":                              "80",
		"Service/snakepit-nodes spec publishNotReadyAddresses":            "true",
		"Ingress/snakepit spec rules 0 host":                              "tools.example.com",
		"ServiceMonitor/snakepit metadata labels release":                 "prometheus",
		"NetworkPolicy/snakepit spec ingress 1 from":                      "[map[podSelector:map[]]]",
		podPath + "topologySpreadConstraints 0 labelSelector matchLabels": selector,
		podPath + "serviceAccountName":                                    "snakepit",
		podPath + "automountServiceAccountToken":                          "false",
		podPath + "priorityClassName":                                     "high",
		podPath + "runtimeClassName":                                      "gvisor",
		podPath + "initContainers 0 name":                                 "first",
		podPath + "containers 1 name":                                     "proxy",
		containerPath + "image":                                           "tools:20240101",
		containerPath + "imagePullPolicy":                                 "Always",
		containerPath + "securityContext readOnlyRootFilesystem":          "false",
		containerPath + "securityContext capabilities drop":               "[ALL]",
		containerPath + "livenessProbe httpGet path":                      "/livez",
		containerPath + "livenessProbe failureThreshold":                  "9",
	})
	r.contains(fmt.Sprint(o.at(containerPath+"args")), "--set=health_metrics=true")
}

func testAliases(r rig) {
	umbrella := r.TempDir()
	r.write(umbrella, "Chart.yaml", `{apiVersion: v2, name: shop, version: 1.0.0, dependencies: [
  {name: snakepit, version: "*", alias: a}, {name: snakepit, version: "*", alias: b}, {name: snakepit, version: "*", alias: c}]}`)
	r.check(os.CopyFS(filepath.Join(umbrella, "charts", "snakepit"), os.DirFS(filepath.Join(program.Root(r), "packaging", "chart"))))
	o := r.render(umbrella, "{a: {image: a}, b: {image: a, nameOverride: b}, c: {image: {repository: a}, fullnameOverride: third}}")
	for _, name := range []string{"snakepit", "snakepit-b", "third"} {
		r.wantFields(o, map[string]string{"Service/" + name + "-nodes spec selector app.kubernetes.io/instance": name})
		r.contains(fmt.Sprint(o.at("StatefulSet/"+name)), "--set=join="+name+"-nodes.")
	}
}
