package values_test

import (
	"encoding/binary"
	"encoding/hex"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/proto/values"
)

func goldenTables(t *testing.T) map[string][]byte {
	t.Helper()
	text, err := os.ReadFile("testdata/tables.txt")
	if err != nil {
		t.Fatal(err)
	}
	tables := map[string][]byte{}
	for line := range strings.Lines(string(text)) {
		if name, data, _ := strings.Cut(strings.TrimSpace(line), " "); name != "#" {
			if tables[name], err = hex.DecodeString(data); err != nil {
				t.Fatal(err)
			}
		}
	}
	return tables
}

func column(name any, dtype string, elements any) values.Column {
	return values.Column{Name: name, Type: dtype, Values: elements}
}

func numbers[T values.Number](t *testing.T, elements ...T) values.Array {
	t.Helper()
	a, err := values.ArrayOf(elements)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestTableIsAsTheGoldenFileSays(t *testing.T) {
	days := values.Array{DType: "<M8[us]", Shape: []int{1}, Data: []byte("\x00\x9c\x30\x1a\x79\x12\x06\x00")}
	want := map[string]values.Table{
		"pandas": {Kind: "pandas", Index: []values.Column{}, Columns: []values.Column{
			column("n", "int64", numbers[int64](t, 1, 2)), column("s", "object", []any{"a", nil}),
		}},
		"pandas_labels": {
			Kind: "pandas", Index: []values.Column{column("id", "int64", numbers[int64](t, 7, 7))},
			Columns: []values.Column{column("f", "float64", numbers(t, 1.5, 2.5))},
		},
		"pandas_zone": {
			Kind: "pandas", Index: []values.Column{}, Columns: []values.Column{column("t", "datetime64[us, Europe/Berlin]", days)},
		},
		"pandas_series": {
			Kind: "pandas.Series", Index: []values.Column{}, Columns: []values.Column{column("id", "Int64", []any{int64(9007199254740993), nil})},
		},
		"polars": {Kind: "polars", Index: []values.Column{}, Columns: []values.Column{
			column("n", "Float64", numbers(t, 1.5)), column("s", "String", []any{"a"}),
		}},
	}
	for name, data := range goldenTables(t) {
		var got values.Table
		if err := values.Decode(data, &got); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if diff := cmp.Diff(want[name], got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if back, err := values.Encode(got); err != nil || string(back) != string(data) {
			t.Errorf("%s = %x, %v; want %x", name, back, err, data)
		}
	}
}

func TestTimesOfATableHaveItsZone(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Skip("this machine has no time zones")
	}
	var rows []struct{ T time.Time }
	if err := values.Decode(goldenTables(t)["pandas_zone"], &rows); err != nil {
		t.Fatal(err)
	}
	if want := time.Date(2024, 2, 29, 0, 0, 0, 0, berlin); !rows[0].T.Equal(want) || rows[0].T.Location().String() != "Europe/Berlin" {
		t.Errorf("got %v, want %v", rows[0].T, want)
	}
}

func TestTableAsJSONIsMapsOfItsColumns(t *testing.T) {
	for name, want := range map[string]string{
		"pandas":        `{"n":{"0":1,"1":2},"s":{"0":"a","1":null}}`,
		"pandas_labels": `{"columns":["f"],"index":[7,7],"data":[[1.5],[2.5]]}`,
		"pandas_series": `{"0":9007199254740993,"1":null}`,
		"polars":        `{"n":[1.5],"s":["a"]}`,
	} {
		if got, err := values.ToJSON(goldenTables(t)[name]); err != nil || string(got) != want {
			t.Errorf("%s = %s, %v; want %s", name, got, err, want)
		}
	}
}

func TestTableThatDoesNotFitSaysWhere(t *testing.T) {
	data := goldenTables(t)["pandas"]
	for _, c := range []struct {
		out  any
		want string
	}{
		{new([]struct{ N bool }), "$[0].N: expected true or false, got 1"},
		{new([]struct{ S int }), "$[0].S: expected an integer"},
		{new(struct{ S []int }), "$.s[0]: expected an integer"},
		{new(map[string][]int), "$.s[0]: expected an integer"},
		{new(int), "expected"},
	} {
		if err := values.Decode(data, c.out); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("into %T: %v, want %s", c.out, err, c.want)
		}
	}
	var strict []struct{ N int }
	if err := values.DecodeStrict(data, &strict); err == nil || !strings.Contains(err.Error(), "$.s: there's no such field") {
		t.Errorf("a column without a field: %v", err)
	}
	uneven := values.Table{Kind: "pandas", Columns: []values.Column{column("a", "", []any{1}), column("b", "", []any{})}}
	if _, err := values.Encode(uneven); err == nil || !strings.Contains(err.Error(), "$.b: a column of 0 rows in a table of 1") {
		t.Errorf("columns of two lengths: %v", err)
	}
}

func TestTablesInNamesOfTablesEndSomewhere(t *testing.T) {
	inner := []byte("\xa1x")
	for range 1000 {
		table := slices.Concat([]byte("\x93\xa6pandas\x90\x91\x93"), inner, []byte("\xa0\x90"))
		inner = append(binary.BigEndian.AppendUint32([]byte{0xc9}, uint32(len(table))), append([]byte{21}, table...)...)
	}
	for _, out := range []any{new(any), new(values.Table), new([]struct{})} {
		if err := values.Decode(inner, out); err == nil || !strings.Contains(err.Error(), "nested deeper than") {
			t.Errorf("into %T: %.200v", out, err)
		}
	}
}

func TestReadersWithoutTablesGetMaps(t *testing.T) {
	frame := goldenTables(t)["polars"]
	data, err := values.Encode(map[string]any{"a": values.Tuple{values.Ext{Code: 21, Data: frame[3:]}}, "b": 1.5})
	if err != nil {
		t.Fatal(err)
	}
	got, err := values.WithoutTables(data)
	want, _ := values.Encode(map[string]any{"a": values.Tuple{values.Map{{Key: "n", Value: numbers(t, 1.5)}, {Key: "s", Value: []any{"a"}}}}, "b": 1.5})
	if err != nil || string(got) != string(want) {
		t.Errorf("got %x, %v, want %x", got, err, want)
	}
}

func TestLabelsOfASeriesAreAColumnOfRows(t *testing.T) {
	counts, err := values.ArrayOf([]int64{7})
	if err != nil {
		t.Fatal(err)
	}
	series := values.Table{Kind: "pandas.Series", Index: []values.Column{{Values: []any{"a"}}}, Columns: []values.Column{{Name: "count", Values: counts}}}
	var got []struct {
		Index string
		Count int
	}
	if err := series.Decode(&got); err != nil || len(got) != 1 || got[0].Index != "a" || got[0].Count != 7 {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestGapOfPandasIsNilForAnOptionalInteger(t *testing.T) {
	data, err := values.Encode([]any{math.NaN(), 2.0})
	if err != nil {
		t.Fatal(err)
	}
	var got []*int
	if err := (values.Rules{Complete: true}).Decode(data, &got); err != nil || got[0] != nil || *got[1] != 2 {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestRowsGetGapsAsNilAndLabelsInANamedMap(t *testing.T) {
	type row map[string]any
	table := values.Table{Kind: "pandas", Index: []values.Column{{Name: "city", Values: []any{"a"}}}, Columns: []values.Column{{Name: "n", Values: []any{math.NaN()}}}}
	var typed []struct{ N *int }
	if err := table.Decode(&typed); err != nil || typed[0].N != nil {
		t.Errorf("got %v, %v", typed, err)
	}
	var named []row
	if err := table.Decode(&named); err != nil || named[0]["city"] != "a" {
		t.Errorf("got %v, %v", named, err)
	}
}
