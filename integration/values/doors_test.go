//go:build integration && unix

package values_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

var update = flag.Bool("update", false, "write the table in proto/VALUES.md anew")

type args = map[string]any

// callers are the two ways in which a Go program has a host: in itself, and over a socket.
func callers(t *testing.T) map[string]snakepit.Caller {
	t.Helper()
	inside, err := embed.Start(t.Context(), embed.Config{
		Adapter: "testdata/doors.py", Workers: 1, Serve: true, Set: []string{"python=" + program.Python(t)},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = inside.Close() })
	outside, err := client.Dial(t.Context(), inside.Socket())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = outside.Close() })
	return map[string]snakepit.Caller{"embedded": inside, "client": outside}
}

func call[Out any](t *testing.T, sp snakepit.Caller, tool string, in args) Out {
	t.Helper()
	out, err := snakepit.Call[Out](t.Context(), sp, tool, in, snakepit.Session("values"))
	if err != nil {
		t.Fatalf("%s %.80v: %v", tool, in, err)
	}
	return out
}

// A row is what becomes of one value, by the column's name.
type row map[string]string

func columns() []string {
	return []string{"Python", "Go, in `any`", "JSON", "call", "stream", "host tool", "state", "harness"}
}

// TestValuesComeBackThroughEveryDoor sends each value of testdata/doors.py to Go and back. What comes back is the table
// in proto/VALUES.md.
func TestValuesComeBackThroughEveryDoor(t *testing.T) {
	t.Parallel()
	found := map[string][]row{}
	all := callers(t)
	handle(t, all["embedded"]) // for both: host tools belong to the host
	for where, sp := range all {
		found[where] = rowsOf(t, sp)
	}
	if diff := cmp.Diff(found["embedded"], found["client"]); diff != "" {
		t.Errorf("embedded (-) and over a socket (+) a value becomes different things:\n%s", diff)
	}
	checkTable(t, filepath.Join(program.Root(t), "proto", "VALUES.md"), found["embedded"])
}

func handle(t *testing.T, sp snakepit.Caller) {
	t.Helper()
	err := snakepit.Handle(t.Context(), sp, "echo", func(_ context.Context, in args) (args, error) { return in, nil })
	if err != nil {
		t.Fatal(err)
	}
}

func rowsOf(t *testing.T, sp snakepit.Caller) []row {
	t.Helper()
	names := call[[]string](t, sp, "names", nil)
	var chunks []any
	for chunk, err := range sp.Stream(t.Context(), "chunks", nil) {
		var v any
		if err == nil {
			err = chunk.Decode(&v)
		}
		if err != nil {
			t.Fatalf("chunk %d: %v", len(chunks), err)
		}
		chunks = append(chunks, v)
	}
	var streamed []string
	if err := sp.Call(t.Context(), "inputs", nil, &streamed, snakepit.InputOf(chunks...)); err != nil {
		t.Fatal(err)
	}
	rows := make([]row, len(names))
	for i, name := range names {
		got := call[any](t, sp, "give", args{"name": name})
		rows[i] = row{
			"Python": name, "Go, in `any`": typeOf(got), "JSON": jsonOf(t, sp, name), "stream": streamed[i],
			"call":      call[string](t, sp, "take", args{"name": name, "value": got}),
			"host tool": call[string](t, sp, "host", args{"name": name}),
			"state":     call[string](t, sp, "state", args{"name": name}),
			"harness":   call[string](t, sp, "harness", args{"name": name}),
		}
	}
	return rows
}

func typeOf(v any) string {
	name := fmt.Sprintf("%T", v)
	return strings.NewReplacer("interface {}", "any", "[]uint8", "[]byte", "<nil>", "nil").Replace(name)
}

func jsonOf(t *testing.T, sp snakepit.Caller, name string) string {
	t.Helper()
	text := call[json.RawMessage](t, sp, "give", args{"name": name})
	if !json.Valid(text) {
		t.Errorf("%s: %q is no JSON", name, text)
	}
	return string(text)
}

const (
	tableBegins = "<!-- made by integration/values -->\n"
	tableEnds   = "<!-- end -->\n"
)

func checkTable(t *testing.T, path string, rows []row) {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(page), tableBegins)
	old, after, ends := strings.Cut(rest, tableEnds)
	if !found || !ends {
		t.Fatalf("%s has no place for the table", path)
	}
	table := markdown(t, rows)
	if *update {
		if err := os.WriteFile(path, []byte(before+tableBegins+table+tableEnds+after), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(strings.Split(old, "\n"), strings.Split(table, "\n")); diff != "" {
		t.Errorf("%s says (-) what isn't so (+); after a wanted change run this test with -update:\n%s", path, diff)
	}
}

func markdown(t *testing.T, rows []row) string {
	t.Helper()
	var out strings.Builder
	line := func(cells []string) { fmt.Fprintf(&out, "| %s |\n", strings.Join(cells, " | ")) }
	line(columns())
	fmt.Fprintf(&out, "|%s\n", strings.Repeat("---|", len(columns())))
	for _, r := range rows {
		cells := make([]string, len(columns()))
		for i, name := range columns() {
			cells[i] = r[name]
			if i == 1 || i == 2 {
				cells[i] = "`" + cells[i] + "`"
			}
			if strings.HasPrefix(cells[i], "WRONG") {
				t.Errorf("%s, %s: %s", r["Python"], name, cells[i])
			}
			cells[i] = strings.ReplaceAll(cells[i], "|", `\|`)
		}
		line(cells)
	}
	return out.String()
}

// TestNestedValuesComeBack sends values that Python nests at random to Go and back.
func TestNestedValuesComeBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const count = 300
	for where, sp := range callers(t) {
		for seed := range 5 {
			values := call[any](t, sp, "many", args{"seed": seed, "count": count})
			if wrong := call[string](t, sp, "check", args{"seed": seed, "count": count, "values": values}); wrong != "" {
				t.Errorf("%s: %s", where, wrong)
			}
		}
	}
}
