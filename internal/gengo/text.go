package gengo

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// initialisms are the words that Go writes in capitals.
const initialisms = "ACL API ASCII CPU CSS CSV DB DNS EOF GPU GUID HTML HTTP HTTPS ID IP JSON OK PID QPS RAM RPC SMTP SQL SSH " +
	"TCP TLS TTL UDP UI UID URI URL UTF8 UUID VM XML"

// directive matches a line that gofmt, go vet or a linter would act on, even after "// ".
var directive = regexp.MustCompile(`^[\s/]*(go:|lint:|nolint|#nosec)|\+build|//go:`)

// A scope has the identifiers that are taken.
type scope map[string]bool

// claim takes name, or else name with the first free number.
func (s scope) claim(name string) string {
	free := name
	for n := 2; s[free]; n++ {
		free = name + strconv.Itoa(n)
	}
	s[free] = true
	return free
}

// stableNames gives each text its identifier. Texts that would share one all get a suffix that follows from
// the text alone, so that no identifier passes to another text when the client is generated again.
func stableNames(texts []string, identifier func(string) string) map[string]string {
	names, uses := map[string]string{}, map[string]int{}
	for _, text := range slices.Compact(slices.Sorted(slices.Values(texts))) {
		names[text] = identifier(text)
		uses[names[text]]++
	}
	for text, name := range names {
		if uses[name] > 1 {
			names[text] = fmt.Sprintf("%sX%04x", name, crc32.ChecksumIEEE([]byte(text))&0xffff)
		}
	}
	return names
}

// exported makes an exported identifier of any text.
func exported(text string) string {
	name := camel(text)
	if first, _ := utf8.DecodeRuneInString(name); !unicode.IsUpper(first) {
		return "X" + name
	}
	return name
}

// camel joins the words of a text, each with a capital. It drops all but letters and digits.
func camel(text string) string {
	var name strings.Builder
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		upper := strings.ToUpper(word)
		switch {
		case slices.Contains(strings.Fields(initialisms), upper):
			name.WriteString(upper)
		case word == "ids" || word == "urls":
			name.WriteString(strings.TrimSuffix(upper, "S") + "s")
		default:
			first, size := utf8.DecodeRuneInString(word)
			name.WriteString(string(unicode.ToUpper(first)) + word[size:])
		}
	}
	return name.String()
}

// literal writes a string, in backquotes if every character of it can be seen there.
func literal(text string) string {
	if strconv.CanBackquote(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return "`" + text + "`"
	}
	return strconv.Quote(text)
}

// comment writes any text as lines of a comment that no tool takes for a directive.
func comment(text string) string {
	var out strings.Builder
	for line := range strings.Lines(strings.TrimSpace(text)) {
		line = strings.TrimRight(strings.Map(visible, line), " \t")
		if directive.MatchString(line) {
			line = `"` + strings.NewReplacer("+build", "+ build", "//go:", "// go:").Replace(line) + `"`
		}
		out.WriteString("// " + line + "\n")
	}
	return out.String()
}

// visible makes a space of a character that the compiler refuses, or that changes how an editor shows code.
func visible(r rune) rune {
	if r == '\t' || unicode.IsPrint(r) {
		return r
	}
	return ' '
}
