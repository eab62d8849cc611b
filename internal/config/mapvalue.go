package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/snakepit-go/snakepit/internal/safetext"
)

// parseCounts reads "a:1,b:2", or a JSON object. A name may have colons.
func parseCounts(text string) (map[string]int, error) {
	m := map[string]int{}
	if isObject(text) {
		texts, err := parsePlainObject(text)
		for name, value := range texts {
			if m[name], err = parseInt(value); err != nil {
				return nil, fmt.Errorf("%s: %w", clip(name), err)
			}
		}
		return m, err
	}
	if strings.TrimSpace(text) == "" {
		return m, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		i := strings.LastIndexByte(part, ':')
		if i <= 0 {
			return nil, fmt.Errorf("%q isn't name:value", clip(part))
		}
		n, err := parseInt(part[i+1:])
		if err != nil && len(safetext.CredentialsIn(part)) > 0 { // err quotes a piece of the URL, which clip doesn't recognize.
			return nil, fmt.Errorf("%q isn't name:value", clip(part))
		}
		if err != nil {
			return nil, err
		}
		m[part[:i]] = n
	}
	return m, nil
}

// parseVariables reads "A=b,C=d", or a JSON object of plain values.
func parseVariables(text string) (map[string]string, error) {
	if isObject(text) {
		return parsePlainObject(text)
	}
	return parsePairs(text)
}

// parseArguments reads "a=1,b=2", or a JSON object of any values.
func parseArguments(text string) (map[string]string, error) {
	if isObject(text) {
		return parseObject(text)
	}
	return parsePairs(text)
}

// parsePairs reads "A=b,C=d". A value ends at a comma, even in quotes. Its errors show no value,
// which may be a secret.
func parsePairs(text string) (map[string]string, error) {
	m := map[string]string{}
	if strings.TrimSpace(text) == "" {
		return m, nil
	}
	last, quote := "", "" // quote is a quote that the value of the name last has opened and not closed
	for part := range strings.SplitSeq(text, ",") {
		key, value, ok := strings.Cut(strings.TrimSpace(part), "=")
		closesQuote := quote != "" && strings.HasSuffix(part, quote)
		continuesValue := !ok && last != ""
		switch why := wrongText(value); {
		case closesQuote, continuesValue:
			return nil, fmt.Errorf("a comma ends the value of %s, and what follows isn't name=value", clip(last))
		case !ok || key == "":
			return nil, errors.New("want name=value, or several with commas between them")
		case why != "":
			return nil, fmt.Errorf("the value of %s %s", clip(key), why)
		}
		if quote == "" {
			last, quote = key, openQuote(value)
		}
		m[key] = value
	}
	return m, nil
}

// openQuote returns the quote that a value begins with but doesn't end with, or "" if there is none.
func openQuote(value string) string {
	for _, quote := range []string{`"`, "'"} {
		if strings.HasPrefix(value, quote) && (len(value) == 1 || !strings.HasSuffix(value, quote)) {
			return quote
		}
	}
	return ""
}

func isObject(text string) bool { return strings.HasPrefix(strings.TrimSpace(text), "{") }

// parseObject reads a JSON object. Its values are texts or JSON.
func parseObject(text string) (map[string]string, error) {
	var values map[string]json.RawMessage
	if err := json.Unmarshal([]byte(text), &values); err != nil {
		return nil, errors.New("the value begins with {, but is no JSON object") // err may show a part of a secret
	}
	m := make(map[string]string, len(values))
	for name, raw := range values {
		m[name] = plainJSON(raw)
	}
	return m, nil
}

// parsePlainObject reads a JSON object of texts, numbers and booleans.
func parsePlainObject(text string) (map[string]string, error) {
	m, err := parseObject(text)
	if err != nil {
		return nil, err
	}
	var values map[string]any
	_ = json.Unmarshal([]byte(text), &values) // it was just decoded
	for name, v := range values {
		switch v.(type) {
		case string, float64, bool:
		default:
			return nil, fmt.Errorf("the value of %s is neither text nor a number", clip(name))
		}
		if why := wrongText(m[name]); why != "" {
			return nil, fmt.Errorf("the value of %s %s", clip(name), why)
		}
	}
	return m, nil
}

// plainJSON returns the text of a JSON string, and any other value as compact JSON.
func plainJSON(raw json.RawMessage) string {
	var text string
	if raw[0] == '"' && json.Unmarshal(raw, &text) == nil {
		return text
	}
	var short bytes.Buffer
	_ = json.Compact(&short, raw) // it was just decoded
	return short.String()
}

// readElement reads the value of one name of a map, as in env.NAME=value, and gives the map
// with that name alone.
func (k Knob) readElement(name, text string) (any, error) {
	if k.Kind == Counts {
		n, err := parseInt(text)
		if err != nil {
			return nil, err
		}
		one := map[string]int{name: n}
		return one, k.allow(one, text)
	}
	if why := wrongText(text); why != "" {
		return nil, fmt.Errorf("the value %s", why)
	}
	one := map[string]string{name: text}
	return one, k.allow(one, "")
}

// element splits a name like env.NAME into a knob whose value is a map, and a key of that map. ok is false
// for any other name.
func (t *table) element(name string) (k *Knob, key string, ok bool) {
	name, key, dotted := strings.Cut(name, ".")
	f, known := t.find(name)
	if !dotted || !known || !f.knob.isMap() {
		return nil, "", false
	}
	return f.knob, key, true
}
