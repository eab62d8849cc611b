package logging

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/logcategory"
	"github.com/snakepit-go/snakepit/internal/safetext"
)

const (
	redacted = "<redacted>"
	// minSecret keeps values like "true" of USE_AUTH from being cut out of every line.
	minSecret   = 8
	secretWords = "password|passwd|secret|token|api_key|api-key|apikey|authorization"
)

// Policy says which lines a log leaves out, and what it hides. It's safe for concurrent use.
type Policy struct {
	words    []string
	assigned *regexp.Regexp // a value after one of words
	inURL    *regexp.Regexp

	categories, secrets atomic.Pointer[[]string]
}

// NewPolicy shows all categories, and hides what looks like a secret.
func NewPolicy() *Policy {
	p := &Policy{
		words: strings.Split(secretWords, "|"),
		// "token: …" is left alone, since errors are chained with colons.
		assigned: regexp.MustCompile(`(?i)((?:` + secretWords + `)(?:=|["']\s*:\s*)|(?:authorization|password):\s*)("[^"]*"|'[^']*'|(?:bearer |basic )?[^\s&,;]+)`),
		inURL:    regexp.MustCompile(`(://[^\s:/@]*:)[^\s/]+@`),
	}
	p.Set(nil, nil)
	return p
}

// Set replaces the categories that are shown, and the texts that are hidden. If categories is empty, all
// categories are shown.
func (p *Policy) Set(categories, secrets []string) {
	var shown []string
	for _, name := range categories {
		shown = append(shown, logcategory.Of(name))
	}
	secrets = slices.DeleteFunc(slices.Clone(secrets), func(s string) bool { return len(s) < minSecret })
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // longest first, since a secret may contain another
	p.categories.Store(&shown)
	p.secrets.Store(&secrets)
}

// Redact hides the known secrets in a text, credentials in URLs, and values as in password=….
func (p *Policy) Redact(text string) string {
	for _, secret := range *p.secrets.Load() {
		text = strings.ReplaceAll(text, secret, redacted)
	}
	if strings.Contains(text, "://") { // the expressions are slow, and few lines need them
		text = p.inURL.ReplaceAllString(text, "${1}"+redacted+"@")
	}
	text = safetext.ReplaceCredentials(text, redacted)
	if p.hasWord(text, strings.Contains) {
		text = p.assigned.ReplaceAllString(text, "${1}"+redacted)
	}
	return text
}

// RedactField is Redact for a named value. It hides the whole value if the name looks like a secret's.
func (p *Policy) RedactField(name, value string) string {
	if p.hasWord(name, strings.HasSuffix) {
		return redacted
	}
	return p.Redact(value)
}

func (p *Policy) hasWord(text string, has func(text, word string) bool) bool {
	text = strings.ToLower(text)
	return slices.ContainsFunc(p.words, func(word string) bool { return has(text, word) })
}

// redactPairs keeps the type of each value that has nothing to hide.
func (p *Policy) redactPairs(pairs []any) []any {
	pairs = slices.Clone(pairs)
	for i := 1; i < len(pairs); i += 2 {
		name, _ := pairs[i-1].(string)
		text := fmt.Sprint(pairs[i])
		if clean := p.RedactField(name, text); clean != text {
			pairs[i] = clean
		}
	}
	return pairs
}

func (p *Policy) shows(category string) bool {
	shown := *p.categories.Load()
	return len(shown) == 0 || slices.Contains(shown, category)
}
