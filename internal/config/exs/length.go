package exs

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

func isLetter(text string) bool {
	r, _ := utf8.DecodeRuneInString(text)
	return r == '_' || unicode.IsLetter(r)
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// wordLength is the length of the name that a text begins with; a ? or ! may end it.
func wordLength(text string) int {
	for i, r := range text {
		if r == '_' || r == '@' || unicode.IsLetter(r) || unicode.IsDigit(r) {
			continue
		}
		if i > 0 && (r == '?' || r == '!') {
			return i + 1
		}
		return i
	}
	return len(text)
}

// numberLength returns the length of the number that a text begins with. A number may have digits of any
// base, underscores, a fraction and an exponent.
func numberLength(text string) int {
	for i := range len(text) {
		c := text[i]
		switch {
		case isDigit(c), c == '_', c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z':
		case c == '.' && i+1 < len(text) && isDigit(text[i+1]):
		case (c == '-' || c == '+') && (text[i-1] == 'e' || text[i-1] == 'E') && strings.Contains(text[:i], "."):
		default:
			return i
		}
	}
	return len(text)
}

// signLength returns the length of the sign that a text begins with. Of the signs with several characters, it
// knows only those that matter to the parser.
func signLength(text string) int {
	for _, s := range []string{"%{", "=>", "->", "||", "&&", "|>", "<>", "++", "--", "==", "!=", ".."} {
		if strings.HasPrefix(text, s) {
			return len(s)
		}
	}
	_, n := utf8.DecodeRuneInString(text)
	return n
}
