package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestManualPrintsAPageAsItStands(t *testing.T) {
	t.Parallel()
	for name, file := range map[string]string{
		"concepts": "concepts.md", "Concepts": "concepts.md", "docs/concepts.md": "concepts.md", "reasons": "reference/reasons.md",
	} {
		want, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", file))
		if o := runWith(t.Context(), t, &fakeHost{}, nil, "manual", name); err != nil || o.code != 0 || o.stdout != string(want) {
			t.Errorf("%s: exit %d, %v, stderr %q, and another text than %s", name, o.code, err, o.stderr, file)
		}
	}
}

func TestSectionEndsAtTheNextHeadingOfItsLevel(t *testing.T) {
	t.Parallel()
	const two = "## snakepit `two`\n```\n# tools.py\n```\n### Inner\n"
	const page = "# Title\n## One\na\n" + two + "## Three\nb\n"
	for heading, want := range map[string]string{"one": "## One\na\n", "two": two, "Thr": "## Three\nb\n", "tools.py": "", "title": page} {
		if got, _ := section(page, heading); got != want {
			t.Errorf("%s: got %q, want %q", heading, got, want)
		}
	}
}

func TestHelpAndManualAnswerWhatPeopleType(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"help pool_size":                  `0 The knob pool_size, of the pool:\n\n  \w.*Default: .*SNAKEPIT_POOL_SIZE`,
		"help SNAKEPIT_POOL_SIZE":         `0 The knob pool_size,`,
		"help pool-size":                  `0 The knob pool_size,`,
		"help sandbox.preload":            `0 The knob sandbox_preload,`,
		"help worker_hung:":               `0 The error worker_hung, of the class unavailable:.*What to do:.*ctx.cancelled`,
		"help queue_timeout":              `0 The knob queue_timeout,.*The error queue_timeout,`,
		"help workers":                    `0 List the workers`,
		"help pool_sise":                  `2 .*did you mean pool_size\?`,
		"help stauts":                     `2 .*did you mean snakepit status\?`,
		"help guarantees":                 "2 .*run `snakepit manual guarantees`",
		"help cluster pool_size":          `2 .*unknown command "pool_size"`,
		"manual":                          `0 .*\nconcepts +Concepts\n`,
		"manual concept":                  `2 .*did you mean concepts\?`,
		"manual concepts nothing":         `2 .*no heading "nothing".*\n  Lease\n`,
		"manual getting started":          `0 # Getting started\n`,
		"manual concepts.md#what-runs-it": `0 ## What runs it\n`,
		"manual getting started install":  `0 ## 1. Install\n`,
		"manual python tool":              "0 #+ `?snakepit.tool`?\n",
		"manual concepts 7070":            `2 .*no heading`,
		"manual json status":              `0 ## snakepit status\n`,
		"manual json cluster status":      `0 ## snakepit cluster status\n`,
	} {
		o := runWith(t.Context(), t, &fakeHost{}, nil, strings.Fields(line)...)
		if got := fmt.Sprint(o.code, " ", o.stdout, o.stderr); !regexp.MustCompile(`(?s)^` + want).MatchString(got) {
			t.Errorf("%s: got %s\nwant %s", line, got, want)
		}
	}
}

func TestEveryKnobAndReasonHasHelpThatFitsAScreen(t *testing.T) {
	t.Parallel()
	for name := range terms {
		if text := termHelp(name); text == "" || tooLarge(text) != "" {
			t.Errorf("%s: the help is empty, or too large: %s", name, tooLarge(text))
		}
	}
	for _, reason := range errdefs.Reasons() {
		if a := reasonAdvice()[reason]; a.when == "" || a.remedy == "" {
			t.Errorf("%s has no advice", reason)
		}
	}
}

// An installed program has no folder docs.
func TestHelpPointsOnlyToWhatTheProgramHas(t *testing.T) {
	t.Parallel()
	if *update {
		t.Skip("this program has embedded the pages from before the update")
	}
	p, _ := bareProgram()
	var texts []string
	for _, cmd := range commands(p.root()) {
		texts = append(texts, helpText(cmd))
	}
	for _, k := range config.Knobs() {
		texts = append(texts, k.Text)
	}
	for _, a := range reasonAdvice() {
		texts = append(texts, a.when, a.remedy)
	}
	all := strings.Join(texts, "\n")
	for _, file := range regexp.MustCompile(`\S*[a-z]\.md\b`).FindAllString(all, -1) {
		t.Errorf("a help names the file %s", file)
	}
	for _, hit := range regexp.MustCompile(`snakepit manual (json [a-z -]+) describes|snakepit manual ([a-z-]+)`).FindAllStringSubmatch(all, -1) {
		if _, err := manualText(strings.Fields(hit[1] + hit[2])); err != nil {
			t.Errorf("%s: %v", hit[0], err)
		}
	}
}

func TestPageOfReasonsIsGeneratedFromTheirAdvice(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	b.WriteString("# The reasons of errors\n\n<!-- Written by `go test ./cmd/internal/cli -update` from cmd/internal/cli/reasons.go; don't edit it. -->\n\n" +
		"Every error has one of these reasons. `snakepit help REASON` prints the same text, and [Handling errors](../errors.md) says how a program reads an error.\n\n" +
		"The column HTTP has the status of `errdefs.HTTPStatus`. The host's own port differs in four cases. It answers 401 for `unauthenticated`, " +
		"403 for `permission_denied`, 422 for `invalid_config`, and 500 if the call may have run.\n\n" +
		"| reason | class | gRPC | HTTP | when | what to do |\n|---|---|---|---|---|---|\n")
	wire, err := os.ReadFile(filepath.Join("..", "..", "..", "proto", "errdefs", "testdata", "reasons.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(wire)) {
		if fields := strings.Fields(line); len(fields) == 4 {
			a := reasonAdvice()[errdefs.Reason(fields[0])]
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", fields[0], strings.Join(fields[1:], " | "), a.when, a.remedy)
		}
	}
	golden(t, filepath.Join("..", "..", "..", "docs", "reference", "reasons.md"), b.String())
}
