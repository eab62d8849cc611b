package tooltypes_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

const generated = `{
"args": {"kind":"struct","fields":[{"key":"text","type":{"kind":"str"}},{"key":"top","type":{"kind":"int"},"default":"none"}]},
"result": {"kind":"ref"},
"structs": [{"kind":"struct","fields":[
	{"key":"inner","type":{"kind":"list","of":[{"kind":"ref"}]},"default":"empty"},
	{"key":"vector","type":{"kind":"array","of":[{"kind":"float32"}],"rank":0,"sizes":[384]}},
	{"key":"label","type":{"kind":"enum","of":[{"kind": "str"}],"members":[{"value":"a"},{"value":"b"}]}}]}]}`

func TestOnlyChangesThatBreakAClientAreMisfits(t *testing.T) {
	for _, c := range []struct{ old, now, want string }{
		{`{"key":"top"`, `{"key":"new","type":{"kind":"int"},"default":"other"},{"key":"top"`, ""},
		{`{"key":"label"`, `{"key":"new","type":{"kind":"int"}},{"key":"label"`, ""},
		{`{"kind":"str"}`, `{"kind":"union","of":[{"kind":"int"},{"kind":"str"}]}`, ""},
		{`,{"value":"b"}`, ``, ""},
		{`"rank":0`, `"rank":1`, ""},
		{`"rank":0`, `"rank":2`, "result.vector: the tool sends array[float32, rank 2"},
		{`384`, `768`, "sizes [768]"},
		{`{"kind":"str"}`, `{"kind":"image"}`, "the tool takes image"},
		{`float32`, `float64`, "result.vector[]"},
		{`"b"`, `"c"`, `doesn't know the value "c"`},
		{`"top"`, `"best"`, "args.top: the tool has no such field"},
		{`"top"`, `"best","synonyms":["top"]`, ""},
		{`"text"`, `"query","synonyms":["q","text"]`, ""},
		{`"text"`, `"query","synonyms":["top","text"]`, "args.text: the tool has no such field"},
		{`"top","type":{"kind":"int"}`, `"best","synonyms":["top"],"type":{"kind":"str"}`, "args.top: the client sends int"},
		{`"text"`, `"query"`, "args.query: the tool expects it"},
		{`"inner"`, `"parts"`, "result.inner: the client expects it"},
		{`"none"`, `""`, "args.top: the tool requires it"},
		{`"none"`, `"other"`, "args.top: its default"},
		{`{"key":"label"`, `{"default":"absent","key":"label"`, "result.label: the tool may leave it out"},
		{`"result": {"kind":"ref"}`, `"result": {"kind":"union","of":[{"kind":"ref"},{"kind":"none"}]}`, "| none"},
		{`"result"`, `"input":{"kind":"int"},"result"`, "as its input"},
		{`"ref"}`, `"ref","ref":1}`, "malformed"},
		{`[{"kind":"ref"}]`, `[null]`, "malformed"},
	} {
		running := tooltypes.Source{Types: strings.Replace(generated, c.old, c.now, 1)}
		got := strings.Join(tooltypes.Misfits(tooltypes.Source{Types: generated}, running), "; ")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s for %s: got %q, want %q", c.now, c.old, got, c.want)
		}
	}
}
