//go:build integration && unix

package gengo_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/gengo/testdata/hints"
	"github.com/snakepit-go/snakepit/proto/values"
)

// wantJSON checks that encoding/json writes a value as this text, and reads the text as the value that is written the same.
func wantJSON[T any](t *testing.T, value T, text string) (read T) {
	t.Helper()
	must(t, json.Unmarshal([]byte(text), &read))
	for _, v := range []T{value, read} {
		written, err := json.Marshal(v)
		must(t, err)
		equal(t, string(written), text)
	}
	return read
}

func TestGeneratedTypesHavePythonsJSON(t *testing.T) {
	t.Parallel()
	pet := wantJSON(t, hints.CatOrDog{Dog: &hints.Dog{Name: "Rex"}}, `{"kind":"dog","name":"Rex"}`)
	equal(t, pet, hints.CatOrDog{Dog: &hints.Dog{Kind: hints.DogKindDog, Name: "Rex"}})
	unset, err := json.Marshal(hints.CatOrDog{})
	must(t, err)
	equal(t, string(unset), "null")
	equal(t, wantJSON(t, hints.StrIntTuple{V0: "a", V1: 1}, `["a",1]`).V1, 1)
	equal(t, wantJSON(t, hints.EchoTimedeltaArgs{V: 90500 * time.Millisecond}, `{"v":90.5}`).V, 90500*time.Millisecond)
	equal(t, wantJSON(t, hints.EchoComplexArgs{V: 1 + 2i}, `{"v":{"real":1.0,"imag":2.0}}`).V, 1+2i)
	fails(t, values.UnmarshalInput([]byte(`{"v":{}}`), new(hints.EchoNdarrayArgs)), "invalid_arguments: $.v")
	fails(t, values.UnmarshalInput([]byte(`{"v":{"$file":"a"}}`), new(hints.EchoFileArgs)), "$.v.content")
	args := hints.DefaultsArgs{Limit: new(*int), Extra: map[string]int{"a": 1}}
	equal(t, wantJSON(t, args, `{"limit":null,"a":1}`), args)

	var others struct {
		Point  hints.Point
		User   hints.User
		Client hints.Client2
		Record hints.Record
	}
	must(t, json.Unmarshal([]byte(`{"point":[1,2], "user":{"fullName":"Ann"},
		"client":{"a,b":3, "":0, "-":0, "q\"\u0060\n":0, "a_b":0, "aB":0, "type":0, "_":0, "\u540d":0, "1st":""},
		"record":{"span":90, "blob":"aGk=", "more":true, "at":"2024-02-29T12:00:00+01:00[Europe/Berlin]", "naive":"2024-02-29T12:00:00",
			"seen":[], "url":"", "colour":"green", "pair":["a",1], "point":[1,2], "pet":{"kind":"cat","name":"a"}, "weights":[[1]]}}`), &others))
	equal(t, others.Record.At.UTC().Hour(), 11)
	equal(t, []any{others.Point.XX364b, others.User.FullName, *others.Client.ABX13df}, []any{2.0, "Ann", 3})
	equal(t, []any{others.Record.Span, string(others.Record.Blob), others.Record.Extra["more"]}, []any{90 * time.Second, "hi", true})

	fails(t, json.Unmarshal([]byte(`{"kind":"cow"}`), &pet), "tag of no option")
	fails(t, json.Unmarshal([]byte(`["a"]`), new(hints.StrIntTuple)), "a tuple of 2 items")
}
