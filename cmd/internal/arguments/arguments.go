package arguments

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

// Argument is one word after the tool: name=text, name=@file or name:=JSON.
type Argument struct {
	name string
	text string
	json bool // the text is JSON, whatever the schema says
	file bool // the text is the name of a file; "-" is stdin
}

// parseArgument reads one word. The name ends at the first "=".
func parseArgument(word string) (Argument, error) {
	name, text, found := strings.Cut(word, "=")
	if !found {
		return Argument{}, output.Usagef("argument %q isn't name=value; `snakepit tools` with the tool's name lists its arguments", output.Clip(word))
	}
	a := Argument{name: name, text: text}
	if rest, isJSON := strings.CutSuffix(name, ":"); isJSON {
		a.name, a.json = rest, true
	}
	if a.name == "" {
		return Argument{}, output.Usagef("argument %q has no name before the =", output.Clip(word))
	}
	if !utf8.ValidString(a.name) {
		return Argument{}, output.Usagef("argument %q: the name isn't UTF-8", output.Clip(word))
	}
	if rest, isFile := strings.CutPrefix(text, "@"); isFile {
		a.text, a.file = rest, true
		if rest == "" {
			return Argument{}, output.Usagef("argument %q names no file after the @", output.Clip(word))
		}
	}
	return a, nil
}

// Parse reads all words; a name may stand only once.
func Parse(words []string) ([]Argument, error) {
	seen := map[string]bool{}
	args := make([]Argument, 0, len(words))
	for _, word := range words {
		a, err := parseArgument(word)
		if err != nil {
			return nil, err
		}
		if seen[a.name] {
			return nil, output.Usagef("argument %q is given twice", output.Clip(a.name))
		}
		seen[a.name] = true
		args = append(args, a)
	}
	return args, nil
}

// Build makes the map of arguments: what jsonText holds ("" for nothing,
// "@file", "-" for stdin, or JSON), with each word's value added or put in its place.
func Build(jsonText string, words []Argument, s Schema, in *Inputs) (map[string]any, error) {
	args, err := baseArguments(jsonText, in)
	if err != nil {
		return nil, err
	}
	for _, a := range words {
		v, err := a.value(s.Property(a.name), in)
		if err != nil {
			return nil, err
		}
		args[a.name] = v
	}
	return args, nil
}

func baseArguments(text string, in *Inputs) (map[string]any, error) {
	if text == "" {
		return map[string]any{}, nil
	}
	data := []byte(text)
	name, isFile := strings.CutPrefix(text, "@")
	if text == "-" || isFile {
		var err error
		if data, err = in.ReadText(name); err != nil {
			return nil, err
		}
	}
	v, err := decodeJSON(data)
	if err != nil {
		err = brokenJSON(data, err)
		if text != "-" && isFile {
			err = fmt.Errorf("%s: %w", name, err)
		}
		return nil, output.Usagef("--json: %w", err)
	}
	args, ok := v.(map[string]any)
	if !ok {
		return nil, output.Usagef("--json: the arguments must be a JSON object with one key per argument, not %s", nameOf(v))
	}
	return args, nil
}

// value is the argument as the schema reads it. Text that fits none of the
// allowed kinds is sent as a string: the worker refuses it, and says why.
func (a Argument) value(s Schema, in *Inputs) (any, error) {
	allowed, enum := s.accepts(newWalk())
	if a.file && !a.json && allowed&kindBytes != 0 {
		return in.Read(a.text)
	}
	if a.file && !a.json && s.isFile() {
		return a.namedFile(s, in)
	}
	text, err := a.content(allowed, in)
	switch {
	case err != nil:
		return nil, err
	case a.json:
		return a.decode(text)
	case !utf8.ValidString(text) && allowed&kindBytes == 0:
		return nil, output.Usagef("argument %s isn't UTF-8 text, and the tool takes no bytes there", a.name)
	}
	v := interpret(text, allowed, enum)
	if unread, isText := v.(string); isText && !isListed(unread, enum) {
		return a.spelled(unread, s, allowed)
	}
	return v, nil
}

// content is the argument's text, from its file if it names one.
func (a Argument) content(allowed kinds, in *Inputs) (string, error) {
	if !a.file {
		return a.text, nil
	}
	if a.json || allowed&kindString == 0 {
		text, err := in.ReadText(a.text)
		if err != nil {
			return "", output.Usagef("argument %s: %w", a.name, err)
		}
		return strings.TrimSpace(string(text)), nil
	}
	data, err := in.Read(a.text)
	if err != nil {
		return "", err
	}
	text, err := userfile.Verbatim(data)
	if err != nil {
		return "", output.Usagef("argument %s: %s: %w", a.name, inputName(a.text), err)
	}
	return string(text), nil
}

// decode reads the argument's JSON.
func (a Argument) decode(text string) (any, error) {
	v, err := decodeJSON([]byte(text))
	if err == nil {
		return v, nil
	}
	return nil, a.broken(text, err)
}

// broken says what is wrong with the argument's JSON, and how a shell wants it quoted.
func (a Argument) broken(text string, err error) error {
	why := brokenJSON([]byte(text), err)
	if a.file {
		return output.Usagef("argument %s: %s: %w", a.name, inputName(a.text), why)
	}
	return output.Usagef("argument %s: %w. In a shell, quote all of it: %s", a.name, why, quotedForShell(a.name, text))
}
