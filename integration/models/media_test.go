//go:build integration && models

package models_test

import (
	"os"
	"reflect"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
)

type sparseMatrix struct {
	Shape  []int     `json:"shape"`
	Coords [][]int   `json:"coords"`
	Data   []float64 `json:"data"`
}

func TestGoSendsBackTheTensorsImagesAndMatricesThatItReads(t *testing.T) {
	set := []string{"pool_profile=model", "python=" + os.Getenv("SNAKEPIT_TEST_MODELS_PYTHON")}
	sp, err := embed.Start(t.Context(), embed.Config{Adapter: "testdata/media.py", Workers: 1, DataDir: t.TempDir(), Set: set})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sp.Close() })
	comesBack(t, sp, "tensor", [][]float32{{1.5, 2}})
	comesBack(t, sp, "image", [][]uint8{{1, 0}, {3, 0}})
	comesBack(t, sp, "image", [][][]uint8{{{255, 0, 0}, {0, 9, 0}}})
	comesBack(t, sp, "image", [][]bool{{true, false}})
	comesBack(t, sp, "matrix", sparseMatrix{[]int{2, 1 << 20}, [][]int{{0, 1}, {7, 0}}, []float64{1.5, 2}})
}

// comesBack sends a value, sends what it has read as any, and reads that as the value's type.
func comesBack[T any](t *testing.T, sp snakepit.Caller, tool string, want T) {
	t.Helper()
	read, err := snakepit.Call[any](t.Context(), sp, tool, map[string]any{"x": want})
	if err != nil {
		t.Fatal(err)
	}
	got, err := snakepit.Call[T](t.Context(), sp, tool, map[string]any{"x": read})
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %v, %v; want %v", tool, got, err, want)
	}
}
