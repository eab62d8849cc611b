package arguments

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/lineends"
	"github.com/snakepit-go/snakepit/proto/values"
)

// decodeJSON reads one JSON value, including the forms for types that JSON lacks
// (proto/VALUES.md). Whole numbers keep every digit.
func decodeJSON(text []byte) (any, error) {
	packed, err := values.FromJSON(text)
	if err != nil {
		return nil, err
	}
	var v any
	err = values.Decode(packed, &v)
	return v, err
}

// PackJSON encodes a JSON value for a worker. The error says what is wrong with the text.
func PackJSON(text string) ([]byte, error) {
	packed, err := values.FromJSON([]byte(text))
	if err != nil {
		return nil, brokenJSON([]byte(text), err)
	}
	return packed, nil
}

// brokenJSON says where a text stops being JSON, and what the character there means. An
// error about a value that is JSON stays as it is.
func brokenJSON(text []byte, err error) error {
	var syntax *json.SyntaxError
	if !errors.As(json.Unmarshal(text, new(json.RawMessage)), &syntax) {
		return err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return errors.New("the JSON is empty")
	}
	if trimmed := bytes.TrimSpace(text); len(trimmed) > 1 && trimmed[0] == '\'' && trimmed[len(trimmed)-1] == '\'' {
		return errors.New("the JSON still has its single quotes, since this shell doesn't remove them: use double quotes")
	}
	at := int(syntax.Offset) - 1 // of the character that doesn't fit
	switch said := syntax.Error(); {
	case strings.HasPrefix(said, "unexpected end"):
		return errors.New("the JSON ends too soon, after " + position(text, len(text)) + ": a closing ], } or \" is missing")
	case strings.HasSuffix(said, "max depth") || !strings.HasPrefix(said, "invalid character") || at < 0 || at >= len(text):
		return err // it's nested too deep
	case strings.HasSuffix(said, "after top-level value"):
		return errors.New("the JSON has ended before " + position(text, at+1) + ", but something follows")
	}
	return fmt.Errorf("the JSON is broken at %s: %s", position(text, at+1), wrongCharacter(text, at))
}

// position is "character 7", or a line and a column, of the last of n bytes.
func position(text []byte, n int) string {
	text = lineends.Normalize(text)
	before := text[:n]
	start := bytes.LastIndexByte(before, '\n') + 1
	column := 0
	for i := start; i < n; i++ {
		if utf8.RuneStart(text[i]) {
			column++
		}
	}
	if !bytes.ContainsRune(bytes.TrimSpace(text), '\n') {
		return fmt.Sprintf("character %d", column)
	}
	return fmt.Sprintf("line %d, column %d", 1+bytes.Count(before, []byte{'\n'}), column)
}

// wrongCharacter says what is likely meant by a character that JSON doesn't allow at that place.
func wrongCharacter(text []byte, at int) string {
	c, _ := utf8.DecodeRune(text[at:])
	before := bytes.TrimRight(text[:at], " \t\r\n")
	switch {
	case strings.ContainsRune("\u201c\u201d\u201e\u2018\u2019\u00ab\u00bb", c):
		return fmt.Sprintf("%c is a typographic quote; write \"", c)
	case c == '\'':
		return `texts are in double quotes, as in ["a", "b"]`
	case c > unicode.MaxASCII && unicode.IsSpace(c):
		return fmt.Sprintf("%U is a no-break space or the like; write a plain one", c)
	case (c == ']' || c == '}') && bytes.HasSuffix(before, []byte{','}):
		return fmt.Sprintf("there's a comma before the last %c; delete it", c)
	case c == '`':
		return "the line is a Markdown code fence; delete it"
	case c == '/' || c == '#':
		return "JSON has no comments"
	case c < ' ':
		return fmt.Sprintf("a text can't hold the character %U as it is; write \\n for a line end and \\t for a tab", c)
	case unicode.IsLetter(c) || c == '_':
		return unquotedWord(string(text[at:min(len(text), at+32)]))
	}
	return fmt.Sprintf("%q isn't valid there", c)
}

// unquotedWord explains a word without quotes. It's either a Python literal such as True, or a
// text whose quotes a shell has removed.
func unquotedWord(text string) string {
	end := strings.IndexFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' })
	if end > 0 {
		text = text[:end]
	}
	word := strings.ToValidUTF8(text, "")
	if meant, ok := map[string]string{"True": "true", "False": "false", "None": "null", "nan": `{"$float": "NaN"}`, "NaN": `{"$float": "NaN"}`, "Infinity": `{"$float": "Infinity"}`}[word]; ok {
		return word + " is written as " + meant
	}
	return fmt.Sprintf("%s has no double quotes around it; a shell takes them away unless the whole JSON is quoted", word)
}

// quotedForShell is how an argument with JSON like this one is typed.
func quotedForShell(name, text string) string {
	example := `["a", 1]`
	if strings.HasPrefix(strings.TrimLeft(text, " '\""), "{") {
		example = `{"a": 1}`
	}
	if runtime.GOOS == "windows" {
		return name + `:="` + strings.ReplaceAll(example, `"`, `\"`) + `"`
	}
	return name + `:='` + example + `'`
}
