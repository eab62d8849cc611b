package cli

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/cmd/internal/backend/backendtest"
	"github.com/snakepit-go/snakepit/host/assembly"
)

// update rewrites the golden files, docs/cli.md and docs/json.md: go test ./cmd/internal/cli -update.
var update = flag.Bool("update", false, "rewrite the golden files, docs/cli.md and docs/json.md")

// golden compares text with a file, or writes it.
func golden(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v; write it with: go test ./cmd/internal/cli -update", err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s is stale; rewrite it with: go test ./cmd/internal/cli -update (-want +got):\n%s", path, diff)
	}
}

func TestHelpOfEveryCommandIsAsRecorded(t *testing.T) {
	t.Parallel()
	for _, command := range []string{
		"", "call", "calls", "submit", "jobs", "jobs show", "jobs cancel", "jobs retry", "jobs run", "jobs delete", "jobs pause", "jobs resume", "result", "bench", "serve", "stop", "status", "pools", "pools set", "pools unset", "pools overrides", "workers", "sessions", "sessions show", "sessions close", "sessions accept-loss", "sessions copy", "sessions move", "sessions restore", "top", "logs", "events", "tools", "stack", "profile", "crashes", "mcp", "setup", "pack", "pack show", "doctor", "gen", "gen adapter", "gen go", "dev", "token", "token create", "token list", "token revoke", "deploy", "deploy history", "reload", "drain", "kill",
		"upgrade", "page", "cluster", "cluster status", "cluster events", "cluster token", "cluster drain", "cluster leave", "cluster remove", "cluster transfer", "cluster rebalance", "cluster forget", "cluster certificates", "cluster revoke", "token rotate", "token confirm", "cluster backup", "cluster restore", "cluster recover", "cluster init-tls",
		"config", "config check", "config show", "config schema", "config defaults", "config migrate", "cleanup", "hardware", "install-sdk", "version", "completion", "help", "manual",
	} {
		name := strings.TrimSpace("snakepit " + command)
		o := runWith(t.Context(), t, &fakeHost{}, nil, append(strings.Fields(command), "--help")...)
		if o.code != 0 || o.stderr != "" {
			t.Errorf("%s: exit %d, stderr %q", name, o.code, o.stderr)
		}
		golden(t, filepath.Join("testdata", "help", strings.ReplaceAll(name, " ", "-")+".txt"), o.stdout)
		if command == "" { // the list of commands grows with the program
			_, o.stdout, _ = strings.Cut(o.stdout, "Start:")
			o.stdout, _, _ = strings.Cut(o.stdout, "Flags of every command:")
			o.stdout = strings.ReplaceAll(o.stdout, "\n\n", "\n")
		}
		if fault := tooLarge(o.stdout); fault != "" {
			t.Errorf("%s --help doesn't fit a screen: %s", name, fault)
		}
	}
}

// tooLarge says why a text doesn't fit a terminal of 110 columns and 50 lines; the
// lines of the usage and of examples may be longer.
func tooLarge(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if len(lines) > 50 {
		return fmt.Sprintf("%d lines", len(lines))
	}
	for _, line := range lines {
		if utf8.RuneCountInString(line) > 110 && !strings.HasPrefix(line, "  snakepit ") {
			return line
		}
	}
	return ""
}

func TestNoCommandShowsTheHelp(t *testing.T) {
	t.Parallel()
	o := runWith(t.Context(), t, &fakeHost{}, nil)
	want := runWith(t.Context(), t, &fakeHost{}, nil, "--help")
	if o.code != 0 || o.stdout != want.stdout {
		t.Errorf("exit %d, stdout %q", o.code, o.stdout)
	}
}

func TestTablesAreAsRecorded(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 2, 5, 4, 5, 0, time.UTC)
	var b bytes.Buffer
	st := backendtest.Status()
	st.StartedAt = time.Time{} // its text depends on the machine's zone
	for _, err := range []error{
		printStatus(&b, st, now), printPools(&b, st.Pools, now), printOverrides(&b, fixedOverrides()), printWorkers(&b, backendtest.Workers(), now), printSessions(&b, backendtest.Sessions(), now),
		printSession(&b, backendtest.SessionDetails()[0], now), printSession(&b, backendtest.SessionDetails()[1], now),
		printToolTable(&b, fixedTools()), printTools(&b, fixedTools()),
		printReport(&b, fixedReport(assembly.Ended)), printReport(&b, fixedReport(assembly.WouldEnd)), printReport(&b, assembly.Report{}),
		printHardware(&b, fixedHardware()),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	golden(t, filepath.Join("testdata", "tables.txt"), b.String())
}

func TestJSONHasTheKeysThatScriptsRelyOn(t *testing.T) {
	t.Parallel()
	h := &fakeHost{
		tools: fixedTools(), status: backendtest.Status(), workers: backendtest.Workers(), sessions: backendtest.Sessions(), details: backendtest.SessionDetails(), report: fixedReport(assembly.Ended),
		fakeOverrides: fakeOverrides{overrides: fixedOverrides()},
	}
	var b bytes.Buffer
	for _, args := range []string{
		"status", "workers", "workers --pool ml", "pools", "pools ml", "pools overrides", "sessions", "sessions show a", "tools", "tools predict", "tools --pool default train",
		"cleanup", "hardware",
	} {
		words := append(strings.Fields(args), "-o", "json")
		if args != "cleanup" && args != "hardware" { // which talks to no host
			words = append(words, "--host", "/fake.sock")
		}
		o := runWith(t.Context(), t, h, nil, words...)
		if o.code != 0 || !json.Valid([]byte(o.stdout)) {
			t.Fatalf("%s: exit %d, %s%s", args, o.code, o.stdout, o.stderr)
		}
		b.WriteString(args + "\n" + o.stdout)
	}
	text := regexp.MustCompile(`"(uptime|age)": [0-9.]+`).ReplaceAllString(b.String(), `"$1": 1`)
	golden(t, filepath.Join("testdata", "json.txt"), text)
}

func TestEmptyListsAreListsInJSON(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"tools", "workers", "pools", "sessions"} {
		if o := runOn(t, &fakeHost{}, command, "-o", "json"); o.stdout != "[]\n" {
			t.Errorf("%s: %q", command, o.stdout)
		}
	}
	if o := runOn(t, &fakeHost{}, "status", "-o", "json"); !strings.Contains(o.stdout, `"pools": []`) {
		t.Errorf("status: %s", o.stdout)
	}
}

func TestTextFromToolsCantDriveTheTerminal(t *testing.T) {
	t.Parallel()
	evil := "a\x1b[2J\nb"
	var b bytes.Buffer
	tool := snakepit.Tool{Name: evil, Pool: evil, Description: evil, InputStream: evil, InputSchema: `{"properties":{"\u001b[2J":{"description":"\u001b"}}}`, OutputSchema: `{"type":"\u001b"}`}
	st := backend.Status{Node: evil, Pools: []backend.PoolStatus{{Name: evil, Adapter: evil, LastStartError: evil, Overrides: map[string]string{evil: evil}, Breaker: backend.BreakerStatus{State: evil}, Events: []backend.Event{{Kind: evil, Worker: evil, Reason: evil, Detail: evil}}}}}
	for _, err := range []error{
		printToolTable(&b, []snakepit.Tool{tool}), printTools(&b, []snakepit.Tool{tool}),
		printStatus(&b, st, time.Time{}), printPools(&b, st.Pools, time.Time{}), printOverridden(&b, st.Pools), printOverrides(&b, []backend.PoolOverride{{Pool: evil, Knob: evil, Value: evil, Own: evil, From: evil, Note: evil}}), printEvents(&b, st.Pools), printSessions(&b, []backend.SessionStatus{{ID: evil, Worker: evil, Pool: evil}}, time.Time{}),
		printSession(&b, backend.SessionDetails{SessionStatus: backend.SessionStatus{ID: evil, Pool: evil, Node: evil}, Affinity: evil, State: []backend.SessionValue{{Key: evil, Value: evil + "\u009b2J"}}}, time.Time{}),
		printWorkers(&b, []backend.WorkerStatus{{ID: evil, State: evil, LastError: evil, Keys: []string{evil}}}, time.Time{}),
		printReport(&b, assembly.Report{Cgroups: []assembly.Cgroup{{Path: evil}}, Folders: []assembly.Folder{{
			State: assembly.Abandoned, DataDir: evil, RunDir: evil, Note: evil, Processes: []assembly.Process{{Command: evil, Token: evil}},
			Removed: []string{evil}, Records: []string{evil},
		}}}),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if strings.ContainsAny(b.String(), "\x1b\u009b") {
		t.Errorf("an escape got through:\n%q", b.String())
	}
}

func TestReferenceIsGeneratedFromTheCommands(t *testing.T) {
	t.Parallel()
	p, _ := bareProgram()
	golden(t, filepath.Join("..", "..", "..", "docs", "cli.md"), reference(p.root()))
}

// reference is docs/cli.md.
func reference(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString("# Commands\n\n<!-- Written by `go test ./cmd/internal/cli -update` from the commands; don't edit it. -->\n\n")
	b.WriteString("This page is the reference for the program `snakepit`. It has every command with its flags, as `snakepit help COMMAND` prints them.\n\n")
	b.WriteString(paragraphs(root.Long) + "\n" + fence(root.Example) + "\n| command | does |\n|---|---|\n")
	for _, cmd := range commands(root) {
		fmt.Fprintf(&b, "| [%s](#%s) | %s |\n", strings.TrimPrefix(cmd.CommandPath(), "snakepit "), strings.ReplaceAll(cmd.CommandPath(), " ", "-"), cmd.Short)
	}
	b.WriteString("\nEvery command takes these flags. [json.md](json.md) describes what each one prints with `-o json`.\n\n" + flagTable(root.PersistentFlags()))
	for _, cmd := range commands(root) {
		b.WriteString("\n## " + cmd.CommandPath() + "\n\n" + usage(cmd) + "\n\n" + paragraphs(cmd.Long))
		if cmd.Example != "" && strings.TrimSpace(cmd.Example) != useLine(cmd) {
			b.WriteString("\n" + fence(cmd.Example))
		}
		if cmd.LocalNonPersistentFlags().HasAvailableFlags() {
			b.WriteString("\n" + flagTable(cmd.LocalNonPersistentFlags()))
		}
	}
	return b.String()
}

// usage has each way to use a command in a line.
func usage(cmd *cobra.Command) string {
	var lines []string
	for line := range strings.Lines(useLine(cmd)) {
		lines = append(lines, "`"+strings.TrimSpace(line)+"`")
	}
	return strings.Join(lines, "<br>\n")
}

// commands are a command's, and theirs, but for hidden ones.
func commands(of *cobra.Command) []*cobra.Command {
	var all []*cobra.Command
	for _, cmd := range of.Commands() {
		if !cmd.Hidden {
			all = append(append(all, cmd), commands(cmd)...)
		}
	}
	return all
}

// paragraphs keeps what is indented as it stands.
func paragraphs(text string) string {
	var parts []string
	for part := range strings.SplitSeq(text, "\n\n") {
		if strings.HasPrefix(part, "  ") {
			part = strings.TrimSuffix(fence(part), "\n")
		}
		parts = append(parts, part+"\n")
	}
	return strings.Join(parts, "\n")
}

func fence(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = strings.TrimPrefix(lines[i], "  ")
	}
	return "```\n" + strings.Join(lines, "\n") + "\n```\n"
}

func flagTable(flags *pflag.FlagSet) string {
	var b strings.Builder
	b.WriteString("| flag | does |\n|---|---|\n")
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" {
			name, usage := describeFlag(f)
			b.WriteString("| `" + strings.ReplaceAll(name, "|", `\|`) + "` | " + strings.ReplaceAll(usage, "|", `\|`) + " |\n")
		}
	})
	return b.String()
}
