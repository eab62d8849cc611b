package values

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"unicode/utf8"
)

// jsonTokens has the methods of a json.Decoder with UseNumber.
type jsonTokens interface {
	Token() (json.Token, error)
	More() bool
	InputOffset() int64
}

// tokensOf splits a text into tokens. A json.Decoder is slow at that, so it gets only a malformed
// text, whose fault it explains.
func tokensOf(text []byte) jsonTokens {
	if json.Valid(text) {
		return &validTokens{text: text}
	}
	in := json.NewDecoder(bytes.NewReader(text))
	in.UseNumber()
	return in
}

// validTokens splits a text that json.Valid has accepted, and checks nothing.
type validTokens struct {
	text []byte
	at   int
}

func (t *validTokens) InputOffset() int64 { return int64(t.at) }

func (t *validTokens) More() bool {
	return t.skipSeparators() && t.text[t.at] != ']' && t.text[t.at] != '}'
}

func (t *validTokens) Token() (json.Token, error) {
	if !t.skipSeparators() {
		return nil, io.EOF
	}
	switch first := t.text[t.at]; first {
	case '[', ']', '{', '}':
		t.at++
		return json.Delim(first), nil
	case '"':
		return t.string()
	case 't':
		t.at += len("true")
		return true, nil
	case 'f':
		t.at += len("false")
		return false, nil
	case 'n':
		t.at += len("null")
		return nil, nil //nolint:nilnil // nil is the token for null
	}
	start := t.at
	t.skip("0123456789.eE+-")
	return json.Number(t.text[start:t.at]), nil
}

// skipSeparators reports whether a token follows.
func (t *validTokens) skipSeparators() bool {
	t.skip(" ,:\n\r\t")
	return t.at < len(t.text)
}

func (t *validTokens) skip(set string) {
	for t.at < len(t.text) && strings.IndexByte(set, t.text[t.at]) >= 0 {
		t.at++
	}
}

func (t *validTokens) string() (json.Token, error) {
	start, hasEscapes := t.at, false
	for t.at++; t.text[t.at] != '"'; t.at++ {
		if t.text[t.at] == '\\' {
			hasEscapes = true
			t.at++
		}
	}
	content := t.text[start+1 : t.at]
	t.at++
	if !hasEscapes && utf8.Valid(content) {
		return string(content), nil
	}
	var unescaped string
	err := json.Unmarshal(t.text[start:t.at], &unescaped)
	return unescaped, err
}
