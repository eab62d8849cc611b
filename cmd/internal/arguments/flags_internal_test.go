package arguments

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const flagSchema = `{"type":"object","properties":{"a":{"type":"integer"},"top_k":{"type":"integer"},"fast":{"type":"boolean"},` +
	`"maybe":{"anyOf":[{"type":"boolean"},{"type":"null"}]},"name":{"type":"string"},"any":{},"opts":{"type":"object"},"list":{"type":"array"}},"additionalProperties":false}`

// flagWords marks what looks like a flag, as the command line does.
func flagWords(line string) []string {
	words := strings.Fields(line)
	for i, w := range words {
		if len(w) > 1 && w[0] == '-' {
			words[i] = FlagMark + w
		}
	}
	return words
}

func TestFlagsAreNamesWithValues(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--a 1 --name=x":            "a=1 name=x",
		"--top-k 3 --top_k=4":       "top_k=3 top_k=4",
		"--a -1":                    "a=-1",
		"--a -.5 --a=-2":            "a=-.5 a=-2",
		"-a 1":                      "a=1",
		"--fast a=1":                "fast:=true a=1",
		"--fast":                    "fast:=true",
		"--fast no a=1":             "fast=no a=1",
		"--no-fast":                 "fast:=false",
		"--maybe a=1":               "maybe:=true a=1",
		"--name a=b":                "name=a=b",
		"--any":                     "any:=true",
		"--any 5":                   "any=5",
		"--name @file":              "name=@file",
		"--name:=null --list [1,2]": "name:=null list=[1,2]",
		"a=1 --fast --name -":       "a=1 fast:=true name=-",
	} {
		got, err := Flags(flagWords(line), NewSchema(flagSchema), []string{"--timeout"})
		if err != nil || !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: %q, %v; want %q", line, got, err, want)
		}
	}
}

func TestWrongFlagsAreExplained(t *testing.T) {
	t.Parallel()
	own := []string{"--timeout", "--stream"}
	open := strings.Replace(flagSchema, `"additionalProperties":false`, `"additionalProperties":true`, 1)
	for _, c := range []struct{ line, schema, want string }{
		{"--timeot 5", flagSchema, "did you mean --timeout?"},
		{"--topk 5", flagSchema, "did you mean --top-k?"},
		{"--nosuch 5", flagSchema, "neither a flag of the command nor an argument of the tool"},
		{"--timeot 5", open, "timeot=VALUE"},
		{"--timeot 5", "", "did you mean --timeout?"},
		{"-name 5", flagSchema, "did you mean --name?"},
		{"--a", flagSchema, "--a needs a value, as in --a=VALUE"},
		{"--a --fast", flagSchema, "--a needs a value"},
		{"--=5", flagSchema, "-- is neither"},
	} {
		got, err := Flags(flagWords(c.line), NewSchema(c.schema), own)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %q, %v; want %q", c.line, got, err, c.want)
		}
	}
}

func TestFlagsOfAnyNameReachAToolThatTakesThem(t *testing.T) {
	t.Parallel()
	for _, schema := range []string{"", `{"type":"object","additionalProperties":true}`, `{"type":"object","additionalProperties":{"type":"integer"}}`} {
		got, err := Flags(flagWords("--my-own 5"), NewSchema(schema), []string{"--timeout"})
		if err != nil || !slices.Equal(got, []string{"my_own=5"}) {
			t.Errorf("%s: %q, %v", schema, got, err)
		}
	}
}

func TestAnObjectHoldsAllArguments(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		words  []string
		object string
		others []string
	}{
		{[]string{`{"a": 1}`}, `{"a": 1}`, nil},
		{[]string{` {"a": "x=1"}`, "b=2"}, `{"a": "x=1"}`, []string{"b=2"}},
		{[]string{"{x=1", `a={"b": 1}`}, "", []string{"{x=1", `a={"b": 1}`}},
	} {
		object, others, err := Object(c.words)
		if err != nil || object != c.object || !cmp.Equal(others, c.others) {
			t.Errorf("%q: %q and %q, %v", c.words, object, others, err)
		}
	}
	for want, words := range map[string][]string{
		"invalid character": {"{a:", "1}"},
		"unexpected end":    {`{"a": 1`},
		"two JSON objects":  {"{}", "{}"},
		"column 11":         {`{"a": "x=1"`},
	} {
		if _, _, err := Object(words); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", words, err, want)
		}
	}
}
