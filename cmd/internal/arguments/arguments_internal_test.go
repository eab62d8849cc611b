package arguments

import (
	"encoding/binary"
	"errors"
	"math"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/output"
)

// everyKind is a schema with a property for each kind of argument.
const everyKind = `{
  "type": "object",
  "properties": {
    "i": {"type": "integer"},
    "f": {"type": "number"},
    "b": {"type": "boolean"},
    "s": {"type": "string"},
    "y": {"type": "string", "contentEncoding": "base64"},
    "l": {"type": "array", "items": {"type": "number"}},
    "o": {"type": "object"},
    "flags": {"type": "array", "items": {"type": "boolean"}},
    "names": {"type": "array", "items": {"type": "string"}},
    "loose": {"type": "array"},
    "one_or_more": {"anyOf": [{"type": "number"}, {"type": "array", "items": {"type": "number"}}]},
    "day": {"anyOf": [{"type": "string", "format": "date"}, {"type": "null"}]},
    "moment": {"type": "string", "format": "date-time"},
    "clock": {"type": "string", "format": "time"},
    "span": {"type": "string", "format": "duration"},
    "any": {},
    "maybe": {"anyOf": [{"type": "integer"}, {"type": "null"}], "default": null},
    "text": {"anyOf": [{"type": "string"}, {"type": "null"}]},
    "either": {"anyOf": [{"type": "integer"}, {"type": "string"}]},
    "types": {"type": ["integer", "null"]},
    "mode": {"anyOf": [{"enum": ["on", ""]}, {"type": "boolean"}, {"type": "integer"}]},
    "colour": {"enum": ["red", "3", 3]},
    "point": {"$ref": "#/$defs/Point"},
    "loop": {"$ref": "#/$defs/Loop"},
    "nest": {"$ref": "#/$defs/Nest"}
  },
  "$defs": {
    "Point": {"type": "object", "properties": {"x": {"type": "number"}}},
    "Loop": {"$ref": "#/$defs/Loop"},
    "Nest": {"anyOf": [{"$ref": "#/$defs/Nest"}, {"type": "integer"}]}
  }
}`

func TestArgumentsAreReadAsTheSchemaSays(t *testing.T) {
	t.Parallel()
	huge, _ := new(big.Int).SetString("123456789012345678901234567890", 10)
	for _, c := range []struct {
		word string
		want any
	}{
		{"i=3", int64(3)},
		{"i=-3", int64(-3)},
		{"i=18446744073709551615", uint64(math.MaxUint64)},
		{"i=123456789012345678901234567890", huge},
		{"i=3.5", "3.5"}, // the worker says what is wrong with it
		{"i= 3 ", int64(3)},
		{"i=+3", int64(3)},
		{"i=1_000", int64(1000)},
		{"i=-1_000_000", int64(-1000000)},
		{"i=1__0", "1__0"},
		{"i=1e3", int64(1000)},
		{"i=3.0", int64(3)},
		{"i=0x1F", int64(31)},
		{"i=1e400", "1e400"},
		{"f=+3", 3.0},
		{"f=1_000.5", 1000.5},
		{"f=.5", 0.5},
		{"f=-5.", -5.0},
		{"f=1.234", 1.234},
		{"i=abc", "abc"},
		{"f=3", 3.0},
		{"f=3.5e2", 350.0},
		{"f=inf", math.Inf(1)},
		{"f=-Infinity", math.Inf(-1)},
		{"f=9007199254740993", int64(9007199254740993)}, // a float would lose the last digit
		{"b=true", true},
		{"b=false", false},
		{"b=1", true},
		{"b=True", true},
		{"b=NO", false},
		{"b=off", false},
		{"b=2", "2"},
		{"b=maybe", "maybe"},
		{"s=3", "3"},
		{"s=true", "true"},
		{"s=null", "null"},
		{"s=[1]", "[1]"},
		{"s=a=b", "a=b"},
		{"s=", ""},
		{`s="quoted"`, `"quoted"`},
		{`s:="quoted"`, "quoted"},
		{"s:=3", int64(3)},
		{"y=hello", []byte("hello")},
		{"y=\xff\x00", []byte("\xff\x00")},
		{"l=[1, 2.5]", []any{int64(1), 2.5}},
		{"l={}", "{}"},
		{"l=1,2.5", []any{1.0, 2.5}},
		{"l=3", []any{3.0}},
		{"l=1, 1_000", []any{1.0, 1000.0}},
		{"l=a,b", "a,b"},
		{"flags=yes,no", []any{true, false}},
		{"day=2024-2-9", "2024-02-09"},
		{"day=2024/02/29", "2024-02-29"},
		{"day=null", nil},
		{"day=soon", "soon"},
		{"day=01/02/2024", "01/02/2024"},
		{"moment=1.2.24 9:00", "1.2.24T9:00"},
		{"moment=2024-02-29 12:30", "2024-02-29T12:30:00"},
		{"moment=2024-02-29T12:30+01:00", "2024-02-29T12:30:00+01:00"},
		{"moment=2024-02-29T12:30:01.5Z", "2024-02-29T12:30:01.5Z"},
		{"clock=12:30", "12:30:00"},
		{"span=90 min", "PT5400S"},
		{"span=-1.5", "-PT1.5S"},
		{"span=P1DT2H", "P1DT2H"},
		{"s=2024/02/29", "2024/02/29"},
		{"s=1_000", "1_000"},
		{"any=1_000", "1_000"},
		{"any=yes", "yes"},
		{`o={"a": [null]}`, map[string]any{"a": []any{nil}}},
		{"any=3", int64(3)},
		{"any=3.0", 3.0},
		{"any=007", "007"},
		{"any=inf", "inf"},
		{"any=null", nil},
		{"any=words here", "words here"},
		{"maybe=3", int64(3)},
		{"maybe=null", nil},
		{"maybe=x", "x"},
		{"maybe=None", nil},
		{"text=null", nil},
		{"text=3", "3"},
		{"text=None", "None"},
		{`text:="null"`, "null"},
		{"either=3", int64(3)},
		{"either=3a", "3a"},
		{"types=null", nil},
		{"types=7", int64(7)},
		{"colour=red", "red"},
		{"colour=3", "3"},
		{"colour=blue", "blue"},
		{"mode=on", "on"},
		{"mode=", ""},
		{"mode=yes", true},
		{"mode=1_0", int64(10)},
		{`point={"x": 1}`, map[string]any{"x": int64(1)}},
		{"loop=1", int64(1)},
		{"nest=1", int64(1)},
		{"unknown=3", int64(3)},
	} {
		a, err := parseArgument(c.word)
		if err != nil {
			t.Errorf("%s: %v", c.word, err)
			continue
		}
		got, err := a.value(NewSchema(everyKind).Property(a.name), &Inputs{stdin: strings.NewReader("")})
		if err != nil {
			t.Errorf("%s: %v", c.word, err)
		}
		equalInts := cmp.Comparer(func(a, b *big.Int) bool { return a.Cmp(b) == 0 })
		if diff := cmp.Diff(c.want, got, equalInts); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.word, diff)
		}
	}
}

func TestNaNIsAFloatWhereOnlyFloatsAreAllowed(t *testing.T) {
	t.Parallel()
	if f, ok := interpret("NaN", kindNumber, nil).(float64); !ok || !math.IsNaN(f) {
		t.Errorf("got %v, want NaN", f)
	}
}

func TestNumbersOfAnEnumAreFound(t *testing.T) {
	t.Parallel()
	s := NewSchema(`{"type": "object", "properties": {"n": {"enum": [1, 2.5, true, null]}}}`)
	for word, want := range map[string]any{"n=1": int64(1), "n=2.5": 2.5, "n=true": true, "n=null": nil, "n=3": "3"} {
		a, err := parseArgument(word)
		if err != nil {
			t.Fatal(err)
		}
		got, err := a.value(s.Property("n"), &Inputs{})
		if err != nil || !cmp.Equal(want, got) {
			t.Errorf("%s: got %#v, %v; want %#v", word, got, err, want)
		}
	}
}

func TestFilesBecomeArguments(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	list, raw := write("list.json", " [1, 2]\n"), write("binary", "\xff\x00")
	for _, c := range []struct {
		word string
		want any
	}{
		{"l=@" + list, []any{int64(1), int64(2)}},
		{"l:=@" + list, []any{int64(1), int64(2)}},
		{"s=@" + list, " [1, 2]\n"},
		{"y=@" + raw, []byte("\xff\x00")},
		{"y=@" + list, []byte(" [1, 2]\n")},
		{"s=@-", "from stdin"},
	} {
		a, err := parseArgument(c.word)
		if err != nil {
			t.Fatal(err)
		}
		got, err := a.value(NewSchema(everyKind).Property(a.name), &Inputs{stdin: strings.NewReader("from stdin")})
		if err != nil || !cmp.Equal(c.want, got) {
			t.Errorf("%s: got %#v, %v; want %#v", c.word, got, err, c.want)
		}
	}
}

func TestFilesInOtherEncodingsAreTheSameArguments(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	encoded := func(order binary.AppendByteOrder, mark bool, text string) string {
		var b []byte
		if mark {
			b = order.AppendUint16(b, 0xfeff)
		}
		for _, unit := range utf16.Encode([]rune(text)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	const list, text = "[1, 2]\r\n", "Gr\u00fc\u00dfe \U0001f40d"
	for name, c := range map[string]struct {
		content, word string
		want          any
	}{
		"UTF-8 with a mark":         {"\ufeff" + list, "l=@", []any{int64(1), int64(2)}},
		"UTF-16 of PowerShell":      {encoded(binary.LittleEndian, true, list), "l:=@", []any{int64(1), int64(2)}},
		"UTF-16, big-endian":        {encoded(binary.BigEndian, true, list), "l=@", []any{int64(1), int64(2)}},
		"text with a mark":          {"\ufeff" + text, "s=@", text},
		"text in UTF-16":            {encoded(binary.LittleEndian, true, text), "s=@", text},
		"text with its line ends":   {"a\r\n\tb\r\n", "s=@", "a\r\n\tb\r\n"},
		"bytes stay what they are":  {"\ufeffx", "y=@", []byte("\ufeffx")},
		"an empty text":             {"", "s=@", ""},
		"a mark and nothing behind": {"\ufeff", "s=@", ""},
	} {
		path := filepath.Join(dir, strings.ReplaceAll(name, " ", "-"))
		if err := os.WriteFile(path, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		a, err := parseArgument(c.word + path)
		if err != nil {
			t.Fatal(err)
		}
		got, err := a.value(NewSchema(everyKind).Property(a.name), &Inputs{})
		if err != nil || !cmp.Equal(c.want, got) {
			t.Errorf("%s: got %#v, %v; want %#v", name, got, err, c.want)
		}
	}
}

func TestWhatCouldMeanTwoThingsIsRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]string{
		"i=":              "argument i is empty; the tool wants integer",
		"maybe= ":         "argument maybe is empty; the tool wants integer or null",
		"f=1,5":           "1,5 has a comma; write 1.5",
		"f=1,234":         "write 1234 or 1.234",
		"i=1.000":         "could separate thousands or decimals",
		"i=0644":          "leading zero",
		"one_or_more=1,5": "may be a number or a list",
		"names=a,b":       `'["a","b"]'`,
		"names=1,2":       `'["1","2"]'`,
		"loose=1,x":       `'[1,"x"]'`,
	} {
		err := buildFrom("", []string{word})
		var usage *output.UsageError
		if !errors.As(err, &usage) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want a usage error with %q", word, err, want)
		}
	}
}

func TestBrokenJSONSaysWhereAndWhy(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]string{
		"l=[1,2":                         "line 1, column 4: unexpected end",
		"l:=[1,2":                        "In a shell, quote all of it: l:=",
		"l=[1,2,]":                       "column 6: invalid character ']'",
		"o={a: 1}":                       "column 2: invalid character 'a'",
		"l:=[1] 2":                       "column 5: invalid character '2'",
		"l:=[\n1,\n/* two */ 2]":         "line 3, column 1: invalid character '/'",
		"l:=[\"\u00fc\t\"]":              "column 4: invalid character '\\t'",
		"l:=":                            "unexpected end",
		`l:=[{"$uuid": "x"}]`:            "expects a uuid",
		"l:=" + strings.Repeat("[", 1e5): "nested deeper than",
	} {
		err := buildFrom("", []string{word})
		var usage *output.UsageError
		if !errors.As(err, &usage) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want a usage error with %q", word, err, want)
		}
	}
}

func TestWrongArgumentsAreUsageErrors(t *testing.T) {
	t.Parallel()
	raw := filepath.Join(t.TempDir(), "binary")
	if err := os.WriteFile(raw, []byte("\xff"), 0o600); err != nil {
		t.Fatal(err)
	}
	table := filepath.Join(t.TempDir(), "data.csv")
	if err := os.WriteFile(table, []byte("k,v\na,1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, json string
		words      []string
		want       string
	}{
		{"a file that isn't JSON for a list", "", []string{"names=@" + table}, "data.csv isn't JSON, and the tool wants "},
		{"no name=value", "", []string{"abc"}, `argument "abc" isn't name=value`},
		{"no name", "", []string{"=3"}, "has no name"},
		{"no name before JSON", "", []string{":=3"}, "has no name"},
		{"twice", "", []string{"a=1", "a:=2"}, `"a" is given twice`},
		{"no file named", "", []string{"a=@"}, "names no file"},
		{"no such file", "", []string{"a=@/does/not/exist"}, "/does/not/exist"},
		{"a folder", "", []string{"a=@/"}, "is a directory"},
		{"bytes for text", "", []string{"s=@" + raw}, "line 1: the text isn't UTF-8"},
		{"bytes on the command line", "", []string{"s=\xff"}, "isn't UTF-8"},
		{"a name that isn't text", "", []string{"\xff=1"}, "isn't UTF-8"},
		{"bad JSON", "", []string{"a:={"}, "argument a: "},
		{"two JSON values", "", []string{"a:=1 2"}, "argument a: "},
		{"empty JSON", "", []string{"a:="}, "argument a: "},
		{"stdin twice", "-", []string{"a=@-"}, "stdin is named twice"},
		{"--json of a list", "[1]", nil, "not a list"},
		{"--json of nothing", "@/dev/null", nil, "--json: "},
		{"a float too large", `{"a": 1e999}`, nil, "1e999"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			err := buildFrom(c.json, c.words)
			var usage *output.UsageError
			if !errors.As(err, &usage) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want a usage error with %q", err, c.want)
			}
			if err != nil && utf8.RuneCountInString(err.Error()) > 300 {
				t.Errorf("the message is %d characters long", len(err.Error()))
			}
		})
	}
}

func buildFrom(jsonText string, words []string) error {
	args, err := Parse(words)
	if err != nil {
		return err
	}
	_, err = Build(jsonText, args, NewSchema(everyKind), &Inputs{stdin: strings.NewReader("{}")})
	return err
}

func TestWordsAddToTheJSONObject(t *testing.T) {
	t.Parallel()
	words, err := Parse([]string{"i=2", "s=3"})
	if err != nil {
		t.Fatal(err)
	}
	got, err := Build(`{"i": 1, "big": 9007199254740993}`, words, NewSchema(everyKind), &Inputs{})
	want := map[string]any{"i": int64(2), "s": "3", "big": int64(9007199254740993)}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func FuzzArgumentsNeverPanicAndKeepText(f *testing.F) {
	for _, word := range []string{"i=3", "s=3", "y=x", "l=[1]", "a:=1", "=", "maybe=null", "colour=red", "f=nan", "o={\"a\":{}}"} {
		f.Add(word, everyKind)
	}
	f.Add("n=1", `{"properties": {"n": {"anyOf": [{"$ref": "#/$defs/A"}]}}, "$defs": {"A": {"anyOf": [{"$ref": "#/$defs/A"}, {"$ref": "#/$defs/A"}]}}}`)
	f.Fuzz(func(t *testing.T, word, schemaText string) {
		a, err := parseArgument(word)
		if err != nil || a.file {
			return
		}
		s := NewSchema(schemaText)
		_, _ = s.describe(newWalk()), s.Fields()
		v, err := a.value(s.Property(a.name), &Inputs{stdin: strings.NewReader("")})
		if text, ok := v.(string); ok && err == nil && !a.json && text != a.text && !strings.Contains(schemaText, "format") {
			t.Errorf("%q became %q", a.text, text)
		}
	})
}
