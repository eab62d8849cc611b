package mcptool

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/yosida95/uritemplate/v3"
)

var (
	expression = regexp.MustCompile(`\{[^}]*\}`)
	variable   = regexp.MustCompile(`^\{(\+?)(\w+)\}$`)
	queryName  = regexp.MustCompile(`[\w.]+`)
	notASCII   = regexp.MustCompile(`[^!-~]+`)
)

// Template is the URI of a resource, or a template of RFC 6570. It also matches the characters that an
// expansion would have percent-encoded, because people and models write URIs by hand.
type Template struct {
	standard *uritemplate.Template
	path     *regexp.Regexp // nil if the path has other expressions than {name} and {+name}
	query    []string
	fixed    int // how many characters are outside of expressions
}

// NewTemplate reads a template.
func NewTemplate(text string) (*Template, error) {
	standard, err := uritemplate.New(text)
	if err != nil {
		return nil, err
	}
	path, query, _ := strings.Cut(escaped(text), "{?")
	return &Template{standard, patternOf(path), queryName.FindAllString(query, -1), len(expression.ReplaceAllString(path, ""))}, nil
}

func escaped(uri string) string { return notASCII.ReplaceAllStringFunc(uri, url.PathEscape) }

func patternOf(path string) *regexp.Regexp {
	literals := expression.Split(path, -1)
	parts := []string{regexp.QuoteMeta(literals[0])}
	for i, text := range expression.FindAllString(path, -1) {
		found := variable.FindStringSubmatch(text)
		if found == nil {
			return nil
		}
		value := `(?:%[[:xdigit:]]{2}|[^%/?#])+`
		if found[1] == "+" {
			value = `(?:%[[:xdigit:]]{2}|[^%])*`
		}
		parts = append(parts, "(?P<"+found[2]+">"+value+")", regexp.QuoteMeta(literals[i+1]))
	}
	pattern, _ := regexp.Compile("^" + strings.Join(parts, "") + "$") // It's nil for a template that is too large.
	return pattern
}

// String returns the template as it was written.
func (t *Template) String() string { return t.standard.Raw() }

// HasVariables reports whether more than one URI fits.
func (t *Template) HasVariables() bool { return len(t.standard.Varnames()) > 0 }

// Example returns a URI that fits by the strict rules of RFC 6570.
func (t *Template) Example() string { return expression.ReplaceAllString(t.String(), "") }

// MostSpecific returns the template that serves a URI, or nil. The first rule that tells two templates
// apart decides: more fixed characters; fewer {path*}; all names of the URI's query, and then fewer query
// parameters; the earlier text in byte order.
func MostSpecific(all []*Template, uri string) *Template {
	uri = escaped(uri)
	fitting := slices.DeleteFunc(slices.Clone(all), func(t *Template) bool { return t.inPath(uri) == nil })
	if len(fitting) == 0 {
		return nil
	}
	return slices.MinFunc(fitting, func(a, b *Template) int {
		return cmp.Or(slices.Compare(a.rank(uri), b.rank(uri)), cmp.Compare(a.String(), b.String()))
	})
}

// rank is lower for a more specific template.
func (t *Template) rank(uri string) []int {
	misfits := 0
	if _, err := t.inQuery(uri); err != nil {
		misfits = 1
	}
	return []int{-t.fixed, strings.Count(t.String(), "{+"), misfits, len(t.query)}
}

// Query has the values of a URI's query by name, still percent-encoded. A comma that isn't encoded separates
// the items of a list, and a plus sign is no space (RFC 6570).
type Query map[string][]string

// Values returns what a URI that fits gives to the variables of the path and of the query.
func (t *Template) Values(uri string) (path map[string]string, query Query, err error) {
	uri = escaped(uri)
	if decoded, _ := url.PathUnescape(uri); t.HasVariables() && !utf8.ValidString(decoded) {
		return nil, nil, fmt.Errorf("the values for the template %s must be UTF-8", t)
	}
	query, err = t.inQuery(uri)
	return t.inPath(uri), query, err
}

// inPath returns nil if the path doesn't fit.
func (t *Template) inPath(uri string) map[string]string {
	if len(t.query) > 0 {
		uri, _, _ = strings.Cut(uri, "?")
	}
	if t.path == nil {
		return t.byStandard(uri)
	}
	found := t.path.FindStringSubmatch(uri)
	if found == nil {
		return nil
	}
	texts := map[string]string{}
	for i, name := range t.path.SubexpNames()[1:] {
		texts[name], _ = url.PathUnescape(found[i+1]) // The pattern takes only whole escapes.
	}
	return texts
}

func (t *Template) byStandard(uri string) map[string]string {
	found := t.standard.Match(uri)
	if found == nil {
		return nil
	}
	texts := map[string]string{}
	for name, value := range found {
		texts[name] = strings.Join(value.V, ",")
	}
	return texts
}

func (t *Template) inQuery(uri string) (Query, error) {
	query := Query{}
	if len(t.query) == 0 {
		return query, nil
	}
	_, text, _ := strings.Cut(uri, "?")
	if _, err := url.PathUnescape(text); err != nil {
		return nil, fmt.Errorf("the URI's query: %w", err)
	}
	for pair := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == '&' }) {
		name, value, _ := strings.Cut(pair, "=")
		if !slices.Contains(t.query, name) {
			return nil, fmt.Errorf("the template %s has no query parameter %.64q", t, name)
		}
		query[name] = append(query[name], value)
	}
	return query, nil
}
