package config

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/nearest"
)

// Kind is what a knob's value is.
type Kind string

// The kinds.
const (
	Int      Kind = "integer"
	Number   Kind = "number"
	Bytes    Kind = "bytes"
	Duration Kind = "duration"
	Bool     Kind = "boolean"
	Text     Kind = "text"
	Choice   Kind = "choice"
	Ints     Kind = "list of integers"
	Texts    Kind = "list of texts"
	Counts   Kind = "map to integers"
	TextMap  Kind = "map to texts"
	ValueMap Kind = "map to values" // each is text or JSON
)

// withArticle returns the kind as a sentence names it, such as "an integer".
func (k Kind) withArticle() string {
	switch k {
	case Int:
		return "an integer"
	case Bytes:
		return "a number of bytes"
	case Duration:
		return "a length of time"
	case Text, Choice:
		return "text"
	case Number, Bool, Ints, Texts, Counts, TextMap, ValueMap:
	}
	return "a " + string(k)
}

// Scope is where a knob may stand.
type Scope string

// The scopes.
const (
	OfHost Scope = "host" // once, at the top
	OfPool Scope = "pool" // at the top, for every pool, or with one pool
)

// Effect says when a changed value of a running host counts.
type Effect string

// The effects.
const (
	Live      Effect = "at once"
	ByWorkers Effect = "new workers" // the running workers are replaced one after the other
	ByRestart Effect = "restart"     // of the host
)

// Knob is one thing that can be set.
type Knob struct {
	Name    string
	Aliases []Alias
	Kind    Kind
	Default string
	Min     string // in the form of Default; empty: none
	Max     string
	Words   []Word   // each stands for a value outside the range
	Choices []string // for a Choice
	Scope   Scope
	Layer   string // what it governs
	Effect  Effect
	Text    string // one sentence
	Secret  bool   // it's never shown

	check func(v any) error // checks what the range can't express; may be nil
	home  homeFunc          // replaces ~ by the home folder; nil unless the value is a path
	slot
}

// Alias is another name of a knob. Under that name, a number without a unit is read in Unit. Most aliases are
// names of the Elixir project, whose times are mostly in milliseconds.
type Alias struct {
	Name string
	Unit Unit
}

// Unit is what a bare number counts.
type Unit string

// The units. Own is the knob's own unit: seconds for a time, bytes for a size, and none for a count.
const (
	Own          Unit = ""
	Milliseconds Unit = "ms"
	Mebibytes    Unit = "MiB"
)

// Word is a word that stands for a value.
type Word struct {
	Text  string
	Value any
}

// Range describes for people which values the knob takes.
func (k Knob) Range() string {
	text := "any"
	switch {
	case k.Kind == Choice:
		return strings.Join(k.Choices, ", ")
	case k.Kind == Bool:
		return "true, false"
	case k.Min != "" && k.Max != "":
		text = k.Min + " to " + k.Max
	}
	if len(k.Words) > 0 {
		text += ", or " + k.Words[0].Text
	}
	return text
}

// Read reads a value as --set and the environment have it, and checks its range.
func (k Knob) Read(text string) (any, error) { return k.readIn(text, Own) }

// readIn reads a value whose bare number has a unit.
func (k Knob) readIn(text string, unit Unit) (any, error) {
	if !k.isText() && inQuotes(text) { // SNAKEPIT_POOL_SIZE="4" keeps its quotes in a file that no shell reads
		text = strings.Trim(strings.TrimSpace(text), quotes)
	}
	if text == "false" && k.takesOff() { // Helm and other readers of YAML 1.1 turn off into false
		text = "off"
	}
	for _, w := range k.Words {
		if strings.EqualFold(w.Text, strings.TrimSpace(text)) {
			return w.Value, nil
		}
	}
	if k.Kind == Choice {
		text = k.choice(text)
	}
	v, err := parse(k.Kind, inUnit(text, unit))
	if err != nil && k.Secret {
		return nil, errors.New("the value has quotes around it, a control character, or line ends of Windows; it isn't shown, because it's a secret")
	}
	if err != nil && k.isMap() {
		return nil, fmt.Errorf("%w; use %s.NAME=VALUE for one entry with any value, or a JSON object for several", err, k.Name)
	}
	if err != nil {
		return nil, err
	}
	return v, k.allow(v, text)
}

func (k Knob) takesOff() bool {
	return slices.Contains(k.Choices, "off") || slices.ContainsFunc(k.Words, func(w Word) bool { return w.Text == "off" })
}

// isText reports whether a value may hold any text, quotes too.
func (k Knob) isText() bool {
	return k.Kind == Text || k.Kind == Texts || k.Kind == TextMap || k.Kind == ValueMap
}

// choice returns the choice that a text names, in any case and with dashes or underscores. If the text names
// no choice, it's returned unchanged.
func (k Knob) choice(text string) string {
	for _, c := range k.Choices {
		if strings.EqualFold(c, strings.ReplaceAll(strings.TrimSpace(text), "-", "_")) {
			return c
		}
	}
	return text
}

// allow checks a value against the knob's choices, range and check, and refuses a masked secret.
func (k Knob) allow(v any, text string) error {
	if k.Kind == Choice && !slices.Contains(k.Choices, text) {
		err := fmt.Errorf("%q is none of %s", clip(text), k.Range())
		if hint := nearest.Hint(strings.ToLower(text), slices.Values(k.Choices)); hint != "" {
			err = fmt.Errorf("%w; %s", err, hint)
		}
		return err
	}
	if slices.ContainsFunc(numbers(v), k.outside) {
		return fmt.Errorf("%s is outside its range, %s", clip(text), k.Range())
	}
	if k.Secret {
		secret, _ := v.(string)
		if err := checkMask(secret); err != nil {
			return err
		}
	}
	if err := checkMaskedURLs(v); err != nil {
		return err
	}
	if k.check != nil {
		return k.check(v)
	}
	return nil
}

func (k Knob) outside(n float64) bool {
	bound := func(text string) (float64, bool) {
		if text == "" {
			return 0, false
		}
		v, err := parse(elements(k.Kind), text)
		if err != nil {
			return 0, false // a test reads every bound
		}
		return numbers(v)[0], true
	}
	least, hasLeast := bound(k.Min)
	most, hasMost := bound(k.Max)
	tooSmall := hasLeast && n < least
	tooLarge := hasMost && n > most
	return tooSmall || tooLarge || math.IsNaN(n)
}

// isMap reports whether the knob's value is a map.
func (k Knob) isMap() bool { return k.Kind == Counts || k.Kind == TextMap || k.Kind == ValueMap }

// elements is the kind of what a list or a map holds.
func elements(k Kind) Kind {
	switch k {
	case Ints, Counts:
		return Int
	case Int, Number, Bytes, Duration, Bool, Text, Choice, Texts, TextMap, ValueMap:
	}
	return k
}
