package values_test

import (
	"database/sql"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

type (
	total struct {
		N int `json:"n"`
	}
	optionalTotal struct {
		N int `json:"n,omitempty"`
	}
	// Lines is exported, since only such a type can be embedded as a pointer.
	Lines struct {
		N int `json:"n"`
	}
)

func TestNoneAndMissingFieldsFitOnlyWhatShowsThem(t *testing.T) {
	t.Parallel()
	none, empty := map[string]any{"n": nil}, map[string]any{"other": 1}
	table := func(name string, cell any) values.Table {
		return values.Table{Kind: "polars", Columns: []values.Column{{Name: name, Values: []any{cell}}}}
	}
	for name, tt := range map[string]struct {
		value, into        any
		path, completePath string // of the error; empty: the value fits
	}{
		"an int":                   {nil, 0, "$", "$"},
		"a text":                   {nil, "", "$", "$"},
		"a time":                   {nil, time.Time{}, "$", "$"},
		"a struct":                 {nil, total{}, "$", "$"},
		"an item":                  {[]any{1, nil}, []float64{}, "$[1]", "$[1]"},
		"a map's value":            {none, map[string]bool{}, "$.n", "$.n"},
		"a field":                  {none, total{}, "$.n", "$.n"},
		"a missing field":          {empty, total{}, "$.n", "$.n"},
		"a cell":                   {table("n", nil), []total{}, "$[0].n", "$[0].n"},
		"a missing column":         {table("other", 1), []total{}, "$.n", "$.n"},
		"a slice":                  {nil, []int{}, "", "$"},
		"a map":                    {nil, map[string]int{}, "", "$"},
		"nothing":                  {nil, struct{}{}, "", "$"},
		"omitempty":                {none, optionalTotal{}, "", "$.n"},
		"a cell with omitempty":    {table("n", nil), []optionalTotal{}, "", "$[0].n"},
		"a missing slice":          {empty, struct{ N []int }{}, "$.N", "$.N"},
		"a missing map":            {empty, struct{ N map[string]int }{}, "$.N", "$.N"},
		"missing bytes":            {empty, struct{ N []byte }{}, "$.N", "$.N"},
		"a missing whole column":   {table("other", 1), struct{ N []int }{}, "$.N", "$.N"},
		"a frame without columns":  {values.Table{Kind: "pandas"}, struct{ N []int }{}, "", "$.N"},
		"None for a field's slice": {none, struct{ N []int }{}, "", "$.n"},
		"an embedded pointer":      {empty, struct{ *Lines }{}, "", "$.n"},
		"missing omitempty":        {empty, optionalTotal{}, "", ""},
		"a pointer":                {none, struct{ N *int }{}, "", ""},
		"an interface":             {empty, struct{ N any }{}, "", ""},
		"a nullable of SQL":        {nil, sql.NullInt64{}, "", ""},
	} {
		data, err := values.Encode(tt.value)
		if err != nil {
			t.Fatal(err)
		}
		for rules, path := range map[values.Rules]string{{}: tt.path, {Complete: true}: tt.completePath, {Zeros: true}: ""} {
			err := rules.Decode(data, reflect.New(reflect.TypeOf(tt.into)).Interface())
			if (err == nil) != (path == "") || (err != nil && !strings.HasPrefix(err.Error(), path+": ")) {
				t.Errorf("%s by %+v: got %v, want an error at %q", name, rules, err, path)
			}
			if err != nil && !rules.Complete && !strings.Contains(err.Error(), "AllowZeros") {
				t.Errorf("%s: %v doesn't name the option", name, err)
			}
		}
	}
}

func TestNoneIsNoArgumentForAnInt(t *testing.T) {
	t.Parallel()
	data, err := values.Encode(map[string]any{"n": nil})
	if err != nil {
		t.Fatal(err)
	}
	if err := values.DecodeStrict(data, &total{}); err == nil || !strings.HasPrefix(err.Error(), "$.n: expected int, got None; ") {
		t.Errorf("got %v", err)
	}
	if err := values.DecodeStrict(data, &optionalTotal{}); err != nil {
		t.Errorf("with omitempty: %v", err)
	}
}

func TestRowsGetTheirLabels(t *testing.T) {
	t.Parallel()
	data, err := values.Encode(values.Table{
		Kind: "pandas", Index: []values.Column{{Name: "city", Values: []any{"Oslo"}}}, Columns: []values.Column{{Name: "n", Values: []any{3}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	var rows []struct {
		City string
		N    int
	}
	if err := (values.Rules{}).Decode(data, &rows); err != nil || len(rows) != 1 || rows[0].City != "Oslo" || rows[0].N != 3 {
		t.Errorf("got %+v, %v", rows, err)
	}
	var maps []map[string]any
	if err := (values.Rules{}).Decode(data, &maps); err != nil || len(maps) != 1 || maps[0]["city"] != "Oslo" {
		t.Errorf("got %v, %v", maps, err)
	}
}

func TestInputRefusesUnknownKeysUnlessItsStructIsOpen(t *testing.T) {
	t.Parallel()
	var args struct {
		DryRun bool    `json:"dry_run,omitzero"`
		Rows   []total `json:"rows"`
		Model  struct {
			N int `json:"n" snakepit:"open"`
		} `json:"model"`
	}
	text := []byte(`{"dryrun": true, "rows": [{"n": 1, "N": 2}], "model": {"n": 1, "m": 2}}`)
	err := values.UnmarshalInput(text, &args)
	faults := errdefs.FaultsOf(err).List
	if len(faults) != 2 || faults[0].Path != "$.rows[0].N" || faults[1].Path != "$.dryrun" || !strings.Contains(errdefs.Of(err).Hint, "gen go") {
		t.Errorf("got %v, %v", err, faults)
	}
	if err := values.UnmarshalStruct(text, &args); err != nil {
		t.Errorf("as a result: %v", err)
	}
}
