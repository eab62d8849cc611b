package values_test

import (
	"bytes"
	"io"
	"log/slog"
	"math"
	"net/url"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/proto/values"
)

func TestValueWithoutExportedDataIsAnEmptyMap(t *testing.T) {
	var callback atomic.Value
	callback.Store(func() {})
	want := encode(t, map[string]any{"a": []any{map[string]any{}}})
	for _, v := range []any{
		slog.Default(), os.Stdout, time.UTC, new(sync.Map), new(sync.Mutex), &callback, bytes.NewBufferString("x"),
		url.UserPassword("a", "b"),
		struct{ n int }{1},
		struct{ *slog.Logger }{slog.Default()},
	} {
		if got := encode(t, map[string]any{"a": []any{v}}); !bytes.Equal(got, want) {
			t.Errorf("%T is % x", v, got)
		}
	}
}

func TestFieldsBesideAnOpaqueOneTravel(t *testing.T) {
	type job struct {
		Name string
		None *slog.Logger
		Out  io.Writer
	}
	want := encode(t, map[string]any{"Name": "ann", "None": nil, "Out": map[string]any{}})
	if got := encode(t, job{Name: "ann", Out: os.Stderr}); !bytes.Equal(got, want) {
		t.Errorf("got % x, want % x", got, want)
	}
}

// opaqueTypes counts the types that tests have made: a process warns only once of each.
var opaqueTypes atomic.Int64

func TestEachOpaqueTypeIsWarnedOfOnce(t *testing.T) {
	var logged bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
	for range 2 {
		held := reflect.ArrayOf(int(opaqueTypes.Add(1)), reflect.TypeFor[int]())
		p := reflect.New(reflect.StructOf([]reflect.StructField{{Name: "counted", PkgPath: "test", Type: held}}))
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				if _, err := values.Encode([]any{p.Interface(), p.Elem().Interface()}); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	}
	if n := strings.Count(logged.String(), "counted"); n != 2 {
		t.Errorf("%d warnings for two types:\n%s", n, &logged)
	}
}

func TestKeysThatTravelAlikeAreRefused(t *testing.T) {
	type secret struct{ n int }
	type named struct {
		Name   string
		Secret secret
	}
	type partly struct{ Shown, hidden int }
	for _, m := range []any{
		map[partly]int{{1, 1}: 1, {1, 2}: 2},
		map[*int]int{new(1): 1, new(1): 2},
		map[any]int{1: 1, int64(1): 2},
		values.Map{{Key: secret{1}}, {Key: "between"}, {Key: secret{2}}},
		values.Set{secret{1}, secret{2}},
		values.FrozenSet{secret{1}, secret{2}},
		map[secret]int{{1}: 1, {2}: 2},
		map[[1]secret]int{{{1}}: 1, {{2}}: 2},
		map[named]int{{"a", secret{1}}: 1, {"a", secret{2}}: 2},
	} {
		if _, err := values.Encode(m); err == nil || !strings.Contains(err.Error(), "differ only in data that isn't exported") {
			t.Errorf("%T: %v", m, err)
		}
	}
	if _, err := values.Encode(map[named]int{{"a", secret{1}}: 1, {"b", secret{2}}: 2}); err != nil {
		t.Errorf("keys that differ in their names: %v", err)
	}
	if _, err := values.Encode(map[float64]int{math.NaN(): 1, math.NaN(): 2}); err != nil {
		t.Errorf("keys that aren't equal to themselves: %v", err)
	}
}
