package names

import "strings"

// DrivesTerminal reports whether a character does something to a terminal, beside being shown: a
// control character but newline and tab, or one that changes the order in which the text around it
// is read (U+202E and the like, CVE-2021-42574).
func DrivesTerminal(r rune) bool {
	switch {
	case r < ' ':
		return r != '\n' && r != '\t'
	case r >= 0x7f && r <= 0x9f, r == 0x61c, r >= 0x2028 && r <= 0x202e, r >= 0x2066 && r <= 0x2069:
		return true
	}
	return false
}

// Shown makes a text from outside safe to show on a terminal. It puts U+FFFD in the place of characters
// that drive a terminal, and of bytes that aren't UTF-8.
func Shown(text string) string {
	return strings.Map(func(r rune) rune {
		if DrivesTerminal(r) {
			return '\uFFFD'
		}
		return r
	}, text)
}
