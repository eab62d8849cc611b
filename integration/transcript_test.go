//go:build integration

package integration_test

import (
	"regexp"
	"strings"
)

// transcript joins the page's console blocks.
func transcript(page string) string {
	var b strings.Builder
	for _, found := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(page, -1) {
		b.WriteString(found[1])
	}
	return b.String()
}

// script makes a transcript's commands a script that prints each before it runs it.
func script(transcript string) string {
	var b strings.Builder
	for line := range strings.Lines(transcript) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			b.WriteString("echo '$ '" + quote(strings.TrimSuffix(command, "\n")) + "\n" + command)
		}
	}
	return b.String()
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
