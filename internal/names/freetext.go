package names

import (
	"slices"
	"strings"
)

// Abridge leaves out the middle of a text that has more than limit bytes, since an error has causes at both ends. The
// result is valid UTF-8, has at most five bytes above limit, and keeps no larger string alive.
func Abridge(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit/2] + " … " + text[len(text)-limit/2:]
	}
	return strings.Clone(strings.ToValidUTF8(text, "?"))
}

// HasWords reports whether each word of a search occurs in one of the texts, in upper or lower case.
func HasWords(search string, texts ...string) bool {
	for word := range strings.FieldsSeq(strings.ToLower(search)) {
		if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), word) }) {
			return false
		}
	}
	return true
}
