package values

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"testing"
)

func FuzzValidTextHasTheTokensOfTheStandardDecoder(f *testing.F) {
	for _, seed := range []string{
		`{"a": [1, -2.5e+3, 0E0, true, false, null], "": {}, "b" :[ ]}`, " 12\r\n\t", `"\\"`, `["\"", "a\\\"b", "\u00e9\ud83d\ude00\ud800"]`,
		"[\"é\xff\"]", `[[],[[{}]],"],:"]`, `null`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if !json.Valid(text) {
			return
		}
		ours, standard := tokensOf(text), json.NewDecoder(bytes.NewReader(text))
		standard.UseNumber()
		for {
			if got, want := ours.More(), standard.More(); got != want {
				t.Fatalf("More is %v at byte %d", got, standard.InputOffset())
			}
			got, err := ours.Token()
			want, wantErr := standard.Token()
			if got != want || !errors.Is(err, wantErr) {
				t.Fatalf("got %#v, %v; want %#v, %v", got, err, want, wantErr)
			}
			if errors.Is(err, io.EOF) {
				return
			}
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
