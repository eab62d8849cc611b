package values

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
)

func FuzzTextIsReadAsByTheStandardDecoder(f *testing.F) {
	for _, seed := range []string{
		`{"a": [1, -2.5e+3, 0E0, true, false, null], "": {}, "b" :[ ]}`, " 12\r\n\t", `"\\"`, `["\"", "a\\\"b", "\u00e9\ud83d\ude00\ud800"]`,
		"[\"é\xff\"]", `[[],[[{}]],"],:"]`, `null`, `"\ud800\u0041\b\f\n\r\t\/"`, `[1,]`, `{"a":1,}`, `[,1]`, `01`, `-`, `1.`, `1e`, `.5`, `{"a" 1}`,
		`{1:2}`, `"\x"`, `"\u12g4"`, "\"\n\"", `[1 2]`, `[1}`, `tru`, "1\x00", `"eight by eight by eight`, `-9223372036854775809`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		s := jsonScanner{encoder: new(encoder), text: text, plain: true}
		var got, want any
		err, wantErr := s.document(), json.Unmarshal(text, &want)
		if err != nil && json.Valid(text) && (wantErr != nil || len(text) > MaxDepth) { // beyond a bound
			return
		}
		if (err == nil) != json.Valid(text) {
			t.Fatalf("got %v, want %v", err, wantErr)
		}
		if err != nil || wantErr != nil {
			return
		}
		if err := Decode(s.buf, &got); err != nil {
			t.Fatal(err)
		}
		again, _ := json.Marshal(got)
		if got = nil; json.Unmarshal(again, &got) != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %#v, want %#v", got, want)
		}
	})
}

func FuzzStringIsWrittenAsByTheStandardEncoder(f *testing.F) {
	for _, seed := range []string{"", "plain <&> \x7f", "é😀", `"`, `\`, "\n", "\x1f", "\xff", "\ufffd", "\u2028", "\u2029"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var want bytes.Buffer
		standard := json.NewEncoder(&want)
		standard.SetEscapeHTML(false)
		if err := standard.Encode(s); err != nil {
			t.Fatal(err)
		}
		if got := string(appendString(nil, s)) + "\n"; got != want.String() {
			t.Errorf("got %q, want %q", got, &want)
		}
	})
}
