//go:build integration && unix

package values_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/values"
)

// visit is a row of the frame that the tool visits gives.
type visit struct {
	ID    int64   `json:"id"`
	Who   *string `json:"who"`
	At    time.Time
	Score float64
	Tags  []string
	Extra map[string]int
}

func TestDataFramesAreRowsOrColumnsInGo(t *testing.T) {
	t.Parallel()
	ann := "ann"
	day := time.Date(2024, 2, 29, 0, 0, 0, 0, time.UTC)
	want := []visit{
		{ID: 9007199254740993, Who: &ann, At: day, Score: 1.5, Tags: []string{"a", "b"}, Extra: map[string]int{"x": 1}},
		{ID: 2, At: day.AddDate(0, 0, 1), Score: 2.5, Tags: []string{}},
	}
	for where, sp := range callers(t) {
		for _, library := range []string{"pandas", "polars"} {
			in := args{"library": library}
			if diff := cmp.Diff(want, call[[]visit](t, sp, "visits", in), equalTimes()); diff != "" {
				t.Errorf("%s: rows of %s: want (-), got (+)\n%s", where, library, diff)
			}
			columns := call[struct {
				ID    []int64
				Score []float64
				At    []time.Time
			}](t, sp, "visits", in)
			if !cmp.Equal(columns.ID, []int64{9007199254740993, 2}) || !cmp.Equal(columns.Score, []float64{1.5, 2.5}) || !columns.At[1].Equal(day.AddDate(0, 0, 1)) {
				t.Errorf("%s: columns of %s: %v", where, library, columns)
			}
			table := call[values.Table](t, sp, "visits", in)
			if table.Len() != 2 || table.Columns[0].Name != "id" || table.Columns[1].At(1) != nil {
				t.Errorf("%s: the table of %s: %+v", where, library, table)
			}
			if wrong := call[string](t, sp, "same_visits", args{"library": library, "frame": table}); wrong != "same" {
				t.Errorf("%s: a frame of %s came back as %s", where, library, wrong)
			}
		}
	}
}

func TestHostToolsTakeDataFramesAsRows(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	type log struct{ Visits []visit }
	count := func(_ context.Context, in log) (int, error) { return len(in.Visits), nil }
	for where, sp := range callers(t) {
		if err := snakepit.Handle(t.Context(), sp, "count_"+where, count); err != nil {
			t.Fatal(err)
		}
		for _, library := range []string{"pandas", "polars"} {
			if got := call[int](t, sp, "count_visits", args{"host_tool": "count_" + where, "library": library}); got != 2 {
				t.Errorf("%s: %d rows of %s, want 2", where, got, library)
			}
		}
	}
}

func equalTimes() cmp.Option { return cmp.Comparer(time.Time.Equal) }

func TestRepeatedLabelsLoseNoRows(t *testing.T) {
	t.Parallel()
	sp := callers(t)["client"]
	if got := call[[]struct{ N int }](t, sp, "give", args{"name": "pandas frame with repeated rows"}); !cmp.Equal(got, []struct{ N int }{{1}, {2}}) {
		t.Errorf("rows: %v", got)
	}
	if got := call[[][]int](t, sp, "give", args{"name": "pandas frame with repeated columns"}); !cmp.Equal(got, [][]int{{1, 2}}) {
		t.Errorf("cells: %v", got)
	}
	if got := call[[]float64](t, sp, "give", args{"name": "pandas series"}); !cmp.Equal(got, []float64{1.5, 2.5}) {
		t.Errorf("a series: %v", got)
	}
}

// What a program that was written before there were tables expects.
func TestFramesStillFitMapsOfColumns(t *testing.T) {
	t.Parallel()
	sp := callers(t)["client"]
	in := args{"name": "pandas frame"}
	if got := call[struct{ N map[int]int }](t, sp, "give", in); !cmp.Equal(got.N, map[int]int{0: 1, 1: 2}) {
		t.Errorf("a column by its labels: %v", got)
	}
	byColumn := call[map[string]map[int]any](t, sp, "give", in)
	if want := (map[string]map[int]any{"n": {0: int64(1), 1: int64(2)}, "s": {0: "a", 1: nil}}); !cmp.Equal(byColumn, want) {
		t.Errorf("columns by their labels: %v", byColumn)
	}
	if got := call[map[string]float64](t, sp, "give", args{"name": "pandas series"}); !cmp.Equal(got, map[string]float64{"a": 1.5, "b": 2.5}) {
		t.Errorf("a series by its labels: %v", got)
	}
}
