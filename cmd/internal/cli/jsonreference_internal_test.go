package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend/backendtest"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/internal/output"
)

func TestJSONReferenceIsGeneratedFromTheTypes(t *testing.T) {
	t.Parallel()
	golden(t, filepath.Join("..", "..", "..", "docs", "json.md"), jsonReference(t))
}

func TestEachJSONOutputIsACommands(t *testing.T) {
	t.Parallel()
	p, _ := bareProgram()
	var paths []string
	for _, cmd := range commands(p.root()) {
		paths = append(paths, strings.TrimPrefix(cmd.CommandPath(), "snakepit "))
	}
	for path := range jsonOutputs() {
		if !slices.Contains(paths, path) {
			t.Errorf("%q is no command", path)
		}
	}
}

// What a command prints has no field that its type, and so the page, doesn't have.
func TestPrintedJSONIsOfTheDocumentedType(t *testing.T) {
	t.Parallel()
	h := &fakeHost{
		tools: fixedTools(), status: backendtest.Status(), workers: backendtest.Workers(), sessions: backendtest.Sessions(), details: backendtest.SessionDetails(), report: fixedReport(assembly.Ended),
		fakeOverrides: fakeOverrides{overrides: fixedOverrides()},
	}
	for _, command := range []string{
		"status", "pools", "pools overrides", "workers", "sessions", "sessions show", "tools", "cleanup", "hardware", "version", "config defaults", "config show",
	} {
		words := append(strings.Fields(command), "-o", "json")
		if command == "sessions show" {
			words = append(words, "a")
		}
		if !slices.Contains([]string{"cleanup", "hardware", "version", "config defaults", "config show"}, command) {
			words = append(words, "--host", "/fake.sock")
		}
		o := runWith(t.Context(), t, h, nil, words...)
		into := reflect.New(reflect.TypeOf(jsonOutputs()[command][0].value)).Interface()
		decoder := json.NewDecoder(strings.NewReader(o.stdout))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(into); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}
}

const jsonIntro = `# JSON output

<!-- Written by ` + "`go test ./cmd/internal/cli -update`" + ` from the types in cmd/internal/cli; don't edit it. -->

This page lists the fields of each command's JSON output. It's for people who write scripts around ` + "`snakepit`" + `.

Every command takes ` + "`-o json`" + `. It then prints one JSON document on stdout, and errors as JSON on stderr.

` + "```" + `
snakepit status -o json | jq '.pools[] | {name, ready, queued}'
snakepit cluster status -o json | jq -r .state
` + "```" + `

- Scripts can rely on the names and types below. Later versions may add fields.
- Lists are never null. An *optional* field is absent if it has no value.
- A *time* is text like ` + "`2026-01-02T03:04:05Z`" + `. Lengths of time are numbers, in seconds.
- In a field's description, "empty: none" or "0: unknown" says what that value means. The description of a boolean says when it's true.
- ` + "`snakepit call`" + ` prints the tool's own result: [VALUES.md](../proto/VALUES.md) says how each type looks in JSON.
- ` + "`snakepit config schema`" + ` prints a JSON Schema, with or without this flag.

## Errors

A command that fails exits with 1 or 2, and prints this on stderr. [errors.md](errors.md) lists the reasons.

`

// jsonReference is docs/json.md.
func jsonReference(t *testing.T) string {
	t.Helper()
	r := &fieldTables{t: t, seen: map[reflect.Type]string{}, foreign: foreignFields(), used: map[string]bool{}, heading: "Errors"}
	r.WriteString(jsonIntro)
	r.describe(reflect.TypeFor[output.ErrorDocument](), "One line with an object:", "")
	p, _ := bareProgram()
	for _, cmd := range commands(p.root()) {
		outputs := jsonOutputs()[strings.TrimPrefix(cmd.CommandPath(), "snakepit ")]
		if len(outputs) == 0 {
			continue
		}
		r.heading = cmd.CommandPath()
		r.WriteString("\n## " + r.heading + "\n\n")
		for i, o := range outputs {
			if i > 0 {
				r.WriteString("\n")
			}
			r.describe(reflect.TypeOf(o.value), o.title(), "")
		}
	}
	for typ, fields := range r.foreign {
		for name := range fields {
			if !r.used[typ.String()+"."+name] {
				t.Errorf("%s has no field %s", typ, name)
			}
		}
	}
	return r.String()
}

// title says what kind of document it is.
func (o jsonOutput) title() string {
	kind := "an object"
	if reflect.TypeOf(o.value).Kind() == reflect.Slice {
		kind = "a list of objects"
	}
	if o.lines {
		kind = "one object a line"
	}
	if o.when == "" {
		return strings.ToUpper(kind[:1]) + kind[1:] + ":"
	}
	return o.when + ", " + kind + ":"
}

// fieldTables writes the fields of types as tables.
type fieldTables struct {
	strings.Builder

	t       *testing.T
	heading string
	seen    map[reflect.Type]string // where a type is described
	foreign map[reflect.Type]map[string]string
	used    map[string]bool // of foreign
}

// nested is an object inside of another one.
type nested struct {
	path string
	typ  reflect.Type
}

// describe writes the fields of a type, then those of the objects in it.
func (r *fieldTables) describe(typ reflect.Type, title, path string) {
	typ = object(typ)
	if where, ok := r.seen[typ]; ok {
		r.WriteString(title + " the fields of " + where + ".\n")
		return
	}
	r.seen[typ] = fmt.Sprintf("[%s](#%s)", r.heading, strings.ReplaceAll(strings.ToLower(r.heading), " ", "-"))
	if path != "" {
		r.seen[typ] = "`" + strings.TrimSuffix(path, ".") + "` in " + r.seen[typ]
	}
	r.WriteString(title + "\n\n| field | type | meaning |\n|---|---|---|\n")
	var inner []nested
	for _, f := range reflect.VisibleFields(typ) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		r.WriteString("| `" + name + "` | " + typeWord(f.Type, options) + " | " + r.meaning(typ, f) + " |\n")
		if sub := object(f.Type); sub != nil {
			inner = append(inner, nested{path + name + brackets(f.Type), sub})
		}
	}
	for i, n := range inner {
		same := slices.IndexFunc(inner, func(o nested) bool { return o.typ == n.typ })
		if same < i {
			continue // it's described with the first
		}
		var paths []string
		for _, o := range inner {
			if o.typ == n.typ {
				paths = append(paths, "`"+o.path+"`")
			}
		}
		r.WriteString("\n")
		r.describe(n.typ, strings.Join(paths, " and ")+":", n.path+".")
	}
}

// meaning is a field's sentence.
func (r *fieldTables) meaning(in reflect.Type, f reflect.StructField) string {
	r.t.Helper()
	for _, i := range f.Index[:len(f.Index)-1] {
		in = in.Field(i).Type // the embedded struct that has it
	}
	text := f.Tag.Get("doc")
	if text == "" {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		text = r.foreign[in][name]
		r.used[in.String()+"."+name] = true
	}
	if text == "" {
		r.t.Errorf("%s.%s has no sentence: add the tag doc, or a line to foreignFields", in, f.Name)
	}
	return strings.ReplaceAll(text, "|", `\|`)
}

// object is the struct in a type: itself, what it points to, or what a list or a map has;
// nil: there's none.
func object(typ reflect.Type) reflect.Type {
	switch typ.Kind() { //nolint:exhaustive // the others hold no struct
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return object(typ.Elem())
	case reflect.Struct:
		if typ != reflect.TypeFor[time.Time]() {
			return typ
		}
	}
	return nil
}

// brackets are what a path needs to reach the objects in a field.
func brackets(typ reflect.Type) string {
	if k := typ.Kind(); k == reflect.Slice || k == reflect.Map {
		return "[]"
	}
	return ""
}

// typeWord is a field's type as JSON has it.
func typeWord(typ reflect.Type, options string) string {
	word := jsonType(typ)
	switch {
	case strings.HasPrefix(options, "omit"):
		word += ", optional"
	case typ.Kind() == reflect.Pointer:
		word += " or null"
	}
	return word
}

func jsonType(typ reflect.Type) string {
	switch typ {
	case reflect.TypeFor[time.Time]():
		return "time"
	case reflect.TypeFor[hardware.UUIDs]():
		return "list of texts"
	case reflect.TypeFor[json.RawMessage]():
		return "object"
	}
	switch typ.Kind() { //nolint:exhaustive // the integers are the rest
	case reflect.Pointer:
		return jsonType(typ.Elem())
	case reflect.Slice:
		return "list of " + map[string]string{"text": "texts", "object": "objects"}[jsonType(typ.Elem())]
	case reflect.Map:
		return map[string]string{"text": "map to texts", "integer": "map to integers", "object": "map to objects"}[jsonType(typ.Elem())]
	case reflect.Struct:
		return "object"
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "boolean"
	case reflect.Float64:
		return "number"
	case reflect.Interface:
		return "any"
	}
	return "integer"
}

// foreignFields has the sentences of types that are other packages'.
func foreignFields() map[reflect.Type]map[string]string {
	const unknown = "; 0: unknown"
	return map[reflect.Type]map[string]string{
		reflect.TypeFor[assembly.Report](): {
			"dry_run": "nothing was removed",
			"folders": "data directories and run folders",
			"cgroups": "cgroups whose host is dead",
		},
		reflect.TypeFor[assembly.Folder](): {
			"state":     "live, waiting or abandoned",
			"data_dir":  "the data directory; empty: the host had none",
			"run_dir":   "the folder with its sockets; empty: it no longer exists",
			"host_pid":  "process id of the host that uses it" + unknown,
			"note":      "more about it, as text",
			"processes": "processes that the dead host left behind",
			"removed":   "paths of removed sockets, folders and files",
			"records":   "ids of the workers whose records were removed",
		},
		reflect.TypeFor[assembly.Cgroup](): {
			"path":      "the cgroup's folder",
			"processes": "processes that were found only through this cgroup",
		},
		reflect.TypeFor[assembly.Process](): {
			"pid":     "process id",
			"command": "its command line",
			"token":   "last 8 digits of its worker's token; empty: it was found by its cgroup",
			"outcome": "ended, would_end (with --dry-run), kept (waits for the next host) or stuck (couldn't be ended)",
		},
		reflect.TypeFor[assembly.RegistryReport](): {
			"data_dir":   "the data directory",
			"node":       "id of its node",
			"cluster":    "id of the new cluster",
			"from":       "id of the old cluster, whose data it has",
			"generation": "generation of its fencing tokens",
			"sessions":   "sessions in it",
			"gone":       "ids of the nodes that can't come back",
			"set_aside":  "new path of the registry that was there; empty: there was none",

			"has_jobs":         "whether the stored jobs of the backup were restored; they are paused",
			"lacks_jobs":       "whether the backup lacks its stored jobs, since they were damaged",
			"jobs_set_aside":   "new path of the store of jobs that was there",
			"memory_set_aside": "new path of the checkpoints that were there",
			"without_memory":   "sessions that had a checkpoint, and begin with an empty memory",
		},
		reflect.TypeFor[hardware.Identity](): {
			"platform":     "operating system and architecture, as linux/amd64",
			"accelerator":  "cuda, rocm, mps or cpu",
			"cpu_features": "instruction sets of the CPU",
			"gpu_count":    "number of GPUs",
		},
		reflect.TypeFor[hardware.Hardware](): {
			"platform": "operating system and architecture, as linux/amd64",
			"cpu":      "CPU and memory",
			"cuda":     "NVIDIA GPUs; null: none",
			"rocm":     "AMD GPUs; null: none",
			"mps":      "the GPU of an Apple processor; null: none",
			"notes":    "what couldn't be found out, and why",
		},
		reflect.TypeFor[hardware.CPU](): {
			"model":                  "name of the processor",
			"cores":                  "physical cores",
			"threads":                "logical CPUs",
			"usable":                 "logical CPUs that this process may use",
			"features":               "instruction sets",
			"memory_total_bytes":     "memory of the machine",
			"memory_available_bytes": "memory that is free or can be freed" + unknown,
		},
		reflect.TypeFor[hardware.CUDA](): {
			"driver":  "version of the driver",
			"version": "newest CUDA version that the driver runs; empty: unknown",
			"devices": "the GPUs",
		},
		reflect.TypeFor[hardware.ROCm](): {
			"driver":  "version of the driver; empty: unknown",
			"devices": "the GPUs",
		},
		reflect.TypeFor[hardware.Device](): {
			"index":              "its number",
			"name":               "its name",
			"uuid":               "its UUID; empty: unknown",
			"memory_total_bytes": "its memory",
			"memory_free_bytes":  "free memory" + unknown,
			"mig":                "UUIDs of its MIG instances; absent: it has none",
		},
	}
}
