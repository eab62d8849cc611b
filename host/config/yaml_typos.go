package config

import (
	"bytes"
	"regexp"
	"strings"
)

// typo returns advice for a line that has name=value or name:value in place of `name: value`. It returns ""
// for any other line, and also if the name isn't a knob, because the line may then be meant as text.
func (r *reader) typo(line int) string {
	parts := mistypedKnob().FindSubmatch(lineOf(r.text, line))
	if parts == nil {
		return ""
	}
	name := string(parts[1])
	if !r.table.isName(name) {
		return ""
	}
	if bytes.ContainsRune(parts[2], '=') {
		return "write `" + clip(name) + ": …`, with a colon in the place of ="
	}
	return "write `" + clip(name) + ": …`, with a space after the colon"
}

// mistypedKnob matches a line like name=value, or name:value without a space.
func mistypedKnob() *regexp.Regexp {
	return regexp.MustCompile(`^[\s{-]*(?:export\s+)?["']?([A-Za-z][A-Za-z0-9_-]{0,63})["']?(\s*=|:[^\s:/\\])`)
}

// isName reports whether a word at the top or in a group stands for a knob, also as the variable
// SNAKEPIT_KNOB.
func (t *table) isName(word string) bool {
	word = withoutPrefix(canonical(word))
	if _, ok := t.named[word]; ok || word == poolsKey || word == nameKey || t.isGroup(word) {
		return true
	}
	for _, group := range groups() {
		if _, ok := t.named[group+"_"+word]; ok {
			return true
		}
	}
	return false
}

// withoutPrefix removes snakepit_ from the name of a knob that was written like its variable.
func withoutPrefix(name string) string {
	return strings.TrimPrefix(name, strings.ToLower(envPrefix))
}
