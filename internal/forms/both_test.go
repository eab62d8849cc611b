package forms_test

import (
	"bytes"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

func TestReaderGetsItsOwnForm(t *testing.T) {
	t.Parallel()
	const token = `{"kind":"token","name":"shop","role":"call"}`
	both := []byte("\xc9\x00\x00\x00\x05\x18\x92\x91\x01\x91\x02") // python/tests/test_forms.py has the same bytes
	for _, c := range []struct {
		reader  driver.Request
		payload []byte
		want    string
	}{
		{driver.Request{}, both, "\x91\x01"},
		{driver.Request{Declared: true}, both, "\x91\x02"},
		{driver.Request{Identity: token}, both, "\x91\x02"},
		{driver.Request{Identity: token}, []byte("\xc9\x00\x00\x00\x02\x18\x91\x07"), "\x07"},
		{driver.Request{}, []byte("\x07"), "\x07"},
		{driver.Request{}, nil, ""},
	} {
		if got, err := forms.ReaderOf(&c.reader).Pick(c.payload); err != nil || string(got) != c.want {
			t.Errorf("%+v gets %x of %x, %v", c.reader, got, c.payload, err)
		}
	}
}

func TestMalformedFormsReachNoReader(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"", "\x01", "\x90", "\x91", "\x92\x01", "\x92\x92\x01", "\x93\x01\x02\x03"} {
		got, err := forms.Reader{Declared: true}.Pick(encode(t, values.Ext{Code: 24, Data: []byte(content)}))
		if errdefs.ReasonOf(err) != errdefs.InvalidResult {
			t.Errorf("%x gives %x, %v", content, got, err)
		}
	}
}

func TestReaderWithoutTablesGetsMapsAtAnyDepth(t *testing.T) {
	t.Parallel()
	table := values.Ext{Code: 21, Data: encode(t, []any{"polars", []any{}, []any{[]any{"a", "String", []any{"x"}}}})}
	for i, v := range []any{table, map[string]any{"t": []any{1, table}}, values.Tuple{"x", table}} {
		payload := encode(t, v)
		want, err := values.WithoutTables(payload)
		if err != nil || bytes.Equal(want, payload) {
			t.Fatalf("value %d has no table: %v", i, err)
		}
		if got, err := (forms.Reader{}).Pick(payload); err != nil || !bytes.Equal(got, want) {
			t.Errorf("value %d without tables: %x, %v", i, got, err)
		}
		if got, err := (forms.Reader{Tables: true}).Pick(payload); err != nil || !bytes.Equal(got, payload) {
			t.Errorf("value %d with tables: %x, %v", i, got, err)
		}
	}
}
