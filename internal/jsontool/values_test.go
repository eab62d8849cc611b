package jsontool_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

func encode(t *testing.T, v any) []byte {
	t.Helper()
	payload, err := values.Encode(v)
	if err != nil {
		t.Fatal(err)
	}
	return payload
}

func TestArgumentsKeepTheirValues(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"": "{}", " \n": "{}", " null ": "{}",
		` {"n": 9007199254740993}`:     `{"n":9007199254740993}`,
		`{"b": [1.5, null], "a": "é"}`: `{"b":[1.5,null],"a":"é"}`,
	} {
		payload, err := jsontool.Arguments([]byte(text))
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		if got, err := jsontool.Result(payload); err != nil || string(got) != want {
			t.Errorf("%q came back as %s, %v", text, got, err)
		}
	}
}

func TestArgumentsThatAreNotOneObjectAreRefused(t *testing.T) {
	t.Parallel()
	deep := `{"a":` + strings.Repeat("[", 2*values.MaxDepth) + strings.Repeat("]", 2*values.MaxDepth) + "}"
	for _, text := range []string{"[]", "1", `"text"`, "{", "{} {}", "a=1", deep} {
		if _, err := jsontool.Arguments([]byte(text)); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
			t.Errorf("%.20s: %v", text, err)
		}
	}
}

func TestWrongArgumentIsNamedByItsPath(t *testing.T) {
	t.Parallel()
	_, err := jsontool.Arguments([]byte(`{"files": [{"$bytes": "no base64!"}]}`))
	if err == nil || !strings.HasPrefix(errdefs.Of(err).Path, "$.files[0]") {
		t.Errorf("got %#v", err)
	}
}

func TestNoResultIsNullAndABrokenOneIsInvalid(t *testing.T) {
	t.Parallel()
	if text, err := jsontool.Result(nil); err != nil || string(text) != "null" {
		t.Errorf("got %s, %v", text, err)
	}
	if _, err := jsontool.Result([]byte{0x92, 1}); errdefs.ReasonOf(err) != errdefs.InvalidResult {
		t.Errorf("of half a list: %v", err)
	}
}

func TestBytesGetTheTypeOfTheirStartButNoneThatABrowserRuns(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"\x89PNG\r\n\x1a\n":           "image/png",
		"%PDF-1.7":                    "application/pdf",
		"<html><script></script>":     "application/octet-stream",
		`<?xml version="1.0"?><svg/>`: "application/octet-stream",
		"":                            "application/octet-stream",
	} {
		for _, result := range []any{[]byte(content), values.File{Name: "result", Content: []byte(content)}} {
			if got, mediaType := jsontool.File(encode(t, result)); string(got) != content || mediaType != want {
				t.Errorf("%T of %q: %q as %s", result, content, got, mediaType)
			}
		}
	}
}

func TestOtherResultsAreNoFiles(t *testing.T) {
	t.Parallel()
	for _, payload := range [][]byte{nil, encode(t, "text"), encode(t, nil), encode(t, []int{1}), encode(t, []byte("cut"))[:3]} {
		if _, mediaType := jsontool.File(payload); mediaType != "" {
			t.Errorf("% x is %s", payload, mediaType)
		}
	}
}
