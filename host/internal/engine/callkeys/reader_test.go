package callkeys_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/callkeys"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/values"
)

type arguments = map[string]any

func newReader() *callkeys.Reader {
	return callkeys.NewReader(driver.Tool{InputSchema: `{
		"properties": {"tenant": true, "version": {"default": 3}},
		"x-snakepit": {"keys": [
			{"resource": "model", "arguments": ["tenant", "version"], "keep": 8},
			{"resource": "index", "arguments": ["tenant"], "keep": 2}]}}`})
}

func encode(tb testing.TB, args any) []byte {
	tb.Helper()
	payload, err := values.Encode(args)
	if err != nil {
		tb.Fatal(err)
	}
	return payload
}

// everyKind has values of each kind and width, which sort before the key's arguments.
func everyKind() arguments {
	return arguments{
		"a":      []any{nil, true, -1, -200, 200, 70_000, int64(1) << 40, float32(1), 1.5, time.Unix(1, 2), time.Second},
		"b":      arguments{"tenant": "inner", "bytes": make([]byte, 300), "text": strings.Repeat("x", 40), "list": make([]any, 20)},
		"tenant": "acme", "version": 300,
	}
}

func TestLabelHidesAPassword(t *testing.T) {
	t.Parallel()
	r := callkeys.NewReader(driver.Tool{InputSchema: `{
		"properties": {"key": {"type": "string", "format": "password"}},
		"x-snakepit": {"keys": [{"resource": "client", "arguments": ["key"], "keep": 8}]}}`})
	one, other := r.Keys(encode(t, arguments{"key": "a"}), nil)[0], r.Keys(encode(t, arguments{"key": "b"}), nil)[0]
	if one.Label() != "client(***)" || one.ID == other.ID {
		t.Errorf("the keys are %+v and %+v", one, other)
	}
}

func TestKeysAreLabelledByTheirArguments(t *testing.T) {
	t.Parallel()
	for want, args := range map[string]arguments{
		"model(acme, 300)":      everyKind(),
		"model(acme, 3)":        {"tenant": "acme"},
		"model(, null)":         {"version": nil},
		"model(920102, 3)":      {"tenant": []int{1, 2}},
		"model(a\uFFFD[2Jb, 3)": {"tenant": "a\x1b[2Jb"},

		"model(x" + strings.Repeat("é", 31) + "\uFFFD…)": {"tenant": "x" + strings.Repeat("é", 1000)},
	} {
		if keys := newReader().Keys(encode(t, args), nil); len(keys) != 2 || keys[0].Label() != want || keys[1].Keep != 2 {
			t.Errorf("got %v, want %q", keys, want)
		}
	}
}

func TestOnlyEqualValuesMakeTheSameKey(t *testing.T) {
	t.Parallel()
	id := func(payload []byte) callkeys.ID { return newReader().Keys(payload, nil)[0].ID }
	want := id(encode(t, arguments{"tenant": "a", "version": 3}))
	if id(encode(t, arguments{"tenant": "a"})) != want {
		t.Error("a default makes another key")
	}
	if id([]byte("\x82\xa7version\xcd\x00\x03\xa6tenant\xd9\x01a")) != want {
		t.Error("another order and wider encodings make another key")
	}
	long := strings.Repeat("x", 100)
	for _, pair := range [][2]arguments{
		{{"tenant": "a1", "version": 2}, {"tenant": "a", "version": 12}},
		{{"tenant": long + "1"}, {"tenant": long + "2"}},
	} {
		if id(encode(t, pair[0])) == id(encode(t, pair[1])) {
			t.Errorf("%v make the same key", pair)
		}
	}
}

func TestCallThatIsMalformedOrTooLargeToSearchHasNoKeys(t *testing.T) {
	t.Parallel()
	whole := encode(t, everyKind())
	payloads := [][]byte{
		encode(t, []int{1}),
		encode(t, arguments{"tenant": strings.Repeat("x", 5000)}),
		encode(t, arguments{"a": make([]any, 200_000), "tenant": "acme"}),
		[]byte("\x82\xa1a\xdd\xff\xff\xff\xff"),
	}
	for n := range whole {
		payloads = append(payloads, whole[:n])
	}
	for _, payload := range payloads {
		if keys := newReader().Keys(payload, nil); keys != nil {
			t.Errorf("%.40q has the keys %v", payload, keys)
		}
	}
}

func TestToolWithoutKeyedResourcesHasNoReader(t *testing.T) {
	t.Parallel()
	for _, schema := range []string{"", `{"x-snakepit": {"title": "a"}}`, `{"x-snakepit": {"keys": 1}}`} {
		if callkeys.NewReader(driver.Tool{InputSchema: schema}) != nil {
			t.Errorf("%q has a reader", schema)
		}
	}
}

func FuzzKeysAreTheSameHoweverThePayloadIsSplit(f *testing.F) {
	f.Add(encode(f, everyKind()), uint8(0))
	f.Add(encode(f, everyKind()), uint8(6))
	reader := newReader()
	f.Fuzz(func(t *testing.T, payload []byte, size uint8) {
		parts := slices.Collect(slices.Chunk(payload, int(size)+1))
		if got, want := reader.Keys(nil, parts), reader.Keys(payload, nil); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
