package program

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Page is the text of a page of the manual, by its path in the tree. `make compat` names the last release's manual in
// SNAKEPIT_TEST_MANUAL.
func Page(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(cmp.Or(os.Getenv("SNAKEPIT_TEST_MANUAL"), Root(t)), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Block is a page's fenced block in a language that begins with start.
func Block(t *testing.T, page, language, start string) string {
	t.Helper()
	_, rest, found := strings.Cut(page, "```"+language+"\n"+start)
	text, _, closed := strings.Cut(rest, "\n```")
	if !found || !closed {
		t.Fatalf("no %s block begins with %q", language, start)
	}
	return start + text + "\n"
}

// Blocks are all of a page's fenced blocks in a language.
func Blocks(page, language string) []string {
	var all []string
	for _, found := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(page, -1) {
		all = append(all, found[1])
	}
	return all
}

// Transcript joins a page's console blocks.
func Transcript(page string) string { return strings.Join(Blocks(page, "console"), "") }

// Script makes a transcript's commands a script that prints each before it runs it.
func Script(transcript string) string {
	var script strings.Builder
	for line := range strings.Lines(transcript) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script.WriteString("cat <<'END'\n" + line + "END\n" + command)
		}
	}
	return script.String()
}
