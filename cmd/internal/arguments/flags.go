package arguments

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/internal/output"
)

// FlagMark begins a word that looks like a flag and may be one of the tool's arguments. No word
// of a command line can hold it.
const FlagMark = "\x00"

// HasFlags reports whether any word has the mark.
func HasFlags(words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, FlagMark) })
}

// Flags rewrites flags as name=value, guided by the schema: --top-k 3 is top_k=3, and for a
// boolean --fast is fast:=true and --no-fast is fast:=false. A flag that is neither an argument of
// the tool nor one of the command's own flags is an error, which suggests the nearest name.
func Flags(words []string, s Schema, own []string) ([]string, error) {
	plain := make([]string, 0, len(words))
	for i := 0; i < len(words); i++ {
		word, isFlag := strings.CutPrefix(words[i], FlagMark)
		if !isFlag {
			plain = append(plain, word)
			continue
		}
		f, err := newFlag(word, s, own)
		if err != nil {
			return nil, err
		}
		if !f.hasValue && i+1 < len(words) && f.takes(words[i+1]) {
			i++
			f.value = strings.TrimPrefix(words[i], FlagMark)
			f.hasValue = true
		}
		text, err := f.argument()
		if err != nil {
			return nil, err
		}
		plain = append(plain, text)
	}
	return plain, nil
}

// flag is one flag that names an argument.
type flag struct {
	word     string // as it was typed, without a value
	name     string // the argument's; a colon at its end means JSON
	value    string
	hasValue bool
	negated  bool // --no-NAME
	allowed  kinds
	listed   bool // the schema lists values, alone or beside the allowed kinds
}

func newFlag(word string, s Schema, own []string) (flag, error) {
	f := flag{}
	f.word, f.value, f.hasValue = strings.Cut(word, "=")
	typed, isJSON := strings.CutSuffix(strings.TrimLeft(f.word, "-"), ":")
	f.name = s.argumentOf(typed)
	short := !strings.HasPrefix(f.word, "--")
	if positive, ok := strings.CutPrefix(typed, "no-"); ok && f.name == "" && !f.hasValue {
		f.name = s.argumentOf(positive)
		f.negated = f.name != ""
	}
	if f.name == "" && !short && s.takesMore() && nearest.Name(f.word, slices.Values(own)) == "" {
		f.name = strings.ReplaceAll(typed, "-", "_")
	}
	lacksSecondDash := short && len(typed) != 1
	if f.name == "" || typed == "" || lacksSecondDash {
		return f, unknownFlag(f.word, s, own)
	}
	var enum []any
	f.allowed, enum = s.Property(f.name).accepts(newWalk())
	f.listed = enum != nil
	if isJSON {
		f.name += ":"
	}
	return f, nil
}

// argumentOf is the argument that a flag's name means; empty: none.
func (s Schema) argumentOf(name string) string {
	props, _ := s.node["properties"].(map[string]any)
	for _, known := range []string{name, strings.ReplaceAll(name, "-", "_")} {
		if _, ok := props[known]; ok {
			return known
		}
	}
	return ""
}

// takesMore reports whether the tool takes arguments of any name.
func (s Schema) takesMore() bool {
	allowed, isBool := s.node["additionalProperties"].(bool)
	return !isBool || allowed // a schema, or nothing at all, allows them too
}

func unknownFlag(word string, s Schema, own []string) error {
	candidates := slices.Clone(own)
	for _, name := range s.Properties() {
		candidates = append(candidates, "--"+strings.ReplaceAll(name, "_", "-"))
	}
	text := fmt.Sprintf("%s is neither a flag of the command nor an argument of the tool", output.Clip(word))
	if near := nearest.Name("--"+strings.TrimLeft(word, "-"), slices.Values(candidates)); near != "" {
		text += ": did you mean " + near + "?"
	}
	if s.takesMore() {
		text += fmt.Sprintf(" An argument of that name is written %s=VALUE", output.Clip(strings.ReplaceAll(strings.TrimLeft(word, "-"), "-", "_")))
	}
	return output.Usagef("%s", text)
}

// isSwitch reports whether the argument is a boolean, or null, and nothing else.
func (f *flag) isSwitch() bool {
	return !f.listed && f.allowed&kindBool != 0 && f.allowed&^(kindBool|kindNull) == 0
}

// negativeNumber is a word that begins like a flag and is a value.
var negativeNumber = regexp.MustCompile(`^-(\.?\d|(?i:inf))`)

// takes reports whether the next word is the flag's value. After a boolean only a boolean is.
func (f *flag) takes(next string) bool {
	if marked, ok := strings.CutPrefix(next, FlagMark); ok {
		return negativeNumber.MatchString(marked)
	}
	if f.negated {
		return false
	}
	if f.isSwitch() {
		_, read, _ := spelledScalar(next, f.allowed)
		return read
	}
	return true
}

// argument is the flag as name=value.
func (f *flag) argument() (string, error) {
	switch {
	case f.hasValue:
		return f.name + "=" + f.value, nil
	case f.allowed&kindBool == 0:
		return "", output.Usagef("%s needs a value, as in %s=VALUE", f.word, f.word)
	}
	return fmt.Sprintf("%s:=%t", strings.TrimSuffix(f.name, ":"), !f.negated), nil
}

// Object separates the word that gives arguments as a JSON object from the other words. object is
// empty if there is no such word. A name=value whose name begins with a brace is among the others.
func Object(words []string) (object string, others []string, err error) {
	for _, word := range words {
		text := strings.TrimSpace(word)
		if !strings.HasPrefix(text, "{") || isNameAndValue(text) {
			others = append(others, word)
			continue
		}
		if object != "" {
			return "", nil, output.Usagef("two JSON objects are given: put all arguments into one")
		}
		if _, err := decodeJSON([]byte(text)); err != nil {
			return "", nil, output.Usagef("the arguments as a JSON object: %w", brokenJSON([]byte(text), err))
		}
		object = text
	}
	return object, others, nil
}

// isNameAndValue reports whether a word that begins with a brace is name=value rather than JSON.
func isNameAndValue(text string) bool {
	name, _, isPair := strings.Cut(text, "=")
	return isPair && !strings.Contains(name, `"`) && !json.Valid([]byte(text))
}
