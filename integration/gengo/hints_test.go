//go:build integration && unix

package gengo_test

import (
	"context"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/gengo/testdata/hints"
	"github.com/snakepit-go/snakepit/proto/values"
)

// send calls a tool whose only argument is v.
func send[Args, Out any](t *testing.T, method func(context.Context, Args, ...snakepit.CallOption) (Out, error), v any) Out {
	t.Helper()
	var args Args
	reflect.ValueOf(&args).Elem().Field(0).Set(reflect.ValueOf(v))
	got, err := method(t.Context(), args, snakepit.Strict())
	if err != nil {
		t.Errorf("%T: %v", args, err)
	}
	return got
}

// echo compiles only if the method's result has the type of v.
func echo[Args, V any](t *testing.T, method func(context.Context, Args, ...snakepit.CallOption) (V, error), v V) {
	t.Helper()
	equal(t, send(t, method, v), v)
}

func equal[V any](t *testing.T, got, want V) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func noon() time.Time { return time.Date(2024, 2, 29, 12, 0, 0, 1000, time.UTC) }

func scalarsComeBack(t *testing.T, c *hints.Client) {
	t.Helper()
	echo(t, c.EchoInt, 1<<62)
	echo(t, c.EchoFloat, 0.1)
	echo(t, c.EchoStr, "a")
	echo(t, c.EchoBool, true)
	echo(t, c.EchoBytes, []byte{0, 255})
	echo(t, c.EchoBytearray, []byte{0, 255})
	echo(t, c.EchoMemoryFile, []byte{0, 255})
	equal(t, c.EchoNone(t.Context(), hints.EchoNoneArgs{}), nil)
	echo(t, c.EchoComplex, 1+2i)
	echo(t, c.EchoDecimal, "1.50")
	echo(t, c.EchoUUID, values.UUID{1})
	echo(t, c.EchoDatetime, noon())
	echo(t, c.EchoDate, values.Date{Year: 2024, Month: 2, Day: 29})
	echo(t, c.EchoTime, values.Clock{Hour: 12})
	echo(t, c.EchoTimedelta, time.Millisecond)
	echo(t, c.EchoEnum, hints.ColourDarkRed)
	echo(t, c.EchoFlag, hints.RightRead|hints.RightWrite)
	equal(t, send(t, c.EchoLiteral, new(hints.EchoLiteralVMinus1)), new(hints.EchoLiteralResultMinus1))
	echo(t, c.EchoPath, "a/b")
	echo(t, c.EchoPattern, "a+")
	echo(t, c.EchoZone, "UTC")
	echo(t, c.EchoFraction, "1/3")
	echo(t, c.EchoAddress, "192.0.2.1")
	echo(t, c.FromText, "a")
	echo(t, c.EchoTypeVar, "a")
	echo(t, c.EchoNewType, 1)
	echo(t, c.EchoBounded, 1)
	echo(t, c.EchoStrict, 1)
	echo(t, c.EchoValidated, "a")
	echo(t, c.EchoUnion, "a")
	echo(t, c.EchoAny, "a")
	echo(t, c.EchoProtocol, 1.5)
	echo(t, c.EchoBase, 1.5)
}

func containersComeBack(t *testing.T, c *hints.Client) {
	t.Helper()
	echo(t, c.EchoList, []string{"a"})
	echo(t, c.EchoTuple, []int{1, 2})
	echo(t, c.EchoPair, [2]int{1, 2})
	echo(t, c.EchoScores, []hints.StrFloatTuple{{V0: "a", V1: 0.5}})
	echo(t, c.EchoSet, []int{1})
	echo(t, c.EchoFrozenset, []string{"a"})
	echo(t, c.EchoDeque, []int{1, 2})
	echo(t, c.EchoRange, []int{1, 3, 5})
	echo(t, c.EchoSequence, []int{1})
	echo(t, c.EchoIterable, []int{1})
	echo(t, c.EchoRoot, []int{1})
	echo(t, c.EchoAlias, []any{[]any{}})
	equal(t, send(t, c.EchoSubclass, []string{"a"}), []string{"a"})
	echo(t, c.EchoOptional, nil)
	echo(t, c.EchoOptional, &[]int{})
	echo(t, c.EchoDict, map[string]any{"a": true})
	echo(t, c.EchoIntKeys, map[int]string{1: "a"})
	echo(t, c.EchoTupleKeys, map[hints.StrIntTuple]bool{{V0: "a", V1: 1}: true})
	echo(t, c.EchoBytesKeys, values.Map{{Key: []byte{1}, Value: int64(1)}})
	echo(t, c.EchoEnumKeys, map[hints.Colour]int{hints.ColourGreen: 1})
	echo(t, c.EchoDefaultdict, map[string]int{"a": 1})
	echo(t, c.EchoCounter, map[string]int{"a": 1})
	echo(t, c.EchoMapping, map[string]int{"a": 1})
}

func classesComeBack(t *testing.T, c *hints.Client) {
	t.Helper()
	echo(t, c.EchoDataclass, hints.Box{Width: 1, Height: new(0), Limit: new(*int), Tags: []string{"a"}})
	equal(t, send(t, c.EchoInitVar, hints.ScaledInput{Factor: 2}), hints.Scaled{Size: new(4)})
	echo(t, c.EchoTree, hints.Tree{Children: []hints.Tree{{Children: []hints.Tree{}}}})
	echo(t, c.EchoEndless, nil)
	echo(t, c.EchoGeneric, hints.PagePart{Items: []hints.Part{{UserID: 1}}})
	echo(t, c.EchoAttrs, hints.Part{UserID: 1})
	echo(t, c.EchoTypedDict, hints.Options{Top: 1})
	equal(t, send(t, c.Unpacked, 1), hints.Options{Top: 1})
	echo(t, c.EchoConfigured, hints.Stripped{Text: "a"})
	echo(t, c.EchoStruct, hints.Event{Type: hints.EventTypeEvent, EventName: "a"})
	echo(t, c.EchoNamedTuple, hints.Point{XX1683: 1, XX364b: 2})
	echo(t, c.EchoFile, values.File{Name: "a", Content: []byte{1}})
	echo(t, c.EchoNames, hints.Client2{XX0000: 1, XXb3f8: 2, ABX13df: new(3), Q: 4, ABX39ea: 5, ABX68a5: 6, Type: 7, XXa3e8: 8, X1st: "*/"})
	echo(t, c.EchoForward, hints.Owner{Cats: []hints.Cat{{Kind: hints.CatKindCat}}})
	dog := hints.CatOrDog{Dog: &hints.Dog{Kind: hints.DogKindDog, Name: "a"}}
	equal(t, send(t, c.EchoTagged, []hints.CatOrDog{{Dog: &hints.Dog{Name: "a"}}}), []hints.CatOrDog{dog})
	echo(t, c.EchoModel, hints.Record{
		At: noon(), Naive: values.NaiveTime{Time: noon()}, Span: time.Second, Blob: []byte{255}, Seen: []int{1},
		URL: "https://example.com/", Colour: hints.ColourGreen, Pair: hints.StrIntTuple{V0: "a", V1: 1}, Point: hints.Point{XX1683: 1, XX364b: 2},
		Pet: dog, Weights: [][]float32{{1}}, Extra: map[string]any{"AT": "more"},
	})
}

func aliasesAndSerializersApply(t *testing.T, c *hints.Client) {
	t.Helper()
	day := values.Date{Year: 2024, Month: 2, Day: 29}
	got := send(t, c.EchoAliases, hints.UserInput{FullName: "Ann", Password: "x", Born: day, Joined: day})
	equal(t, got, hints.User{FullName: "Ann", Born: 2024, Joined: day, Initial: "A"})
	equal(t, send(t, c.EchoChecked, hints.CheckedInput{TopK: 1}), hints.Checked{TopK: 1})
}

func arraysComeBack(t *testing.T, c *hints.Client) {
	t.Helper()
	grey := values.Array{DType: "|u1", Shape: []int{1, 2}, Data: []byte{1, 2}}
	echo(t, c.EchoNdarray, grey)
	echo(t, c.EchoArrayLike, any(grey))
	echo(t, c.EchoImage, grey)
	echo(t, c.EchoVector, []float32{0.1})
	echo(t, c.EchoHalves, []float32{0.5})
	echo(t, c.EchoInts, []int64{1 << 62})
	echo(t, c.EchoBools, []bool{true})
	echo(t, c.EchoTexts, []string{"a"})
	echo(t, c.EchoByteStrings, [][]byte{{1}})
	echo(t, c.EchoTimes, []time.Time{noon()})
	echo(t, c.EchoMatrix, [][]float32{{1, 2}, {3, 4}})
	echo(t, c.EchoMatrix, [][]float32{})
	echo(t, c.EchoPixels, [][][]uint8{{{1, 2, 3}}})
	echo(t, c.EchoInt32, 7)
	echo(t, c.EchoSmall, []uint16{7})
	equal(t, send(t, c.EchoArray, []int{1, 2}).Shape, []int{2})
	equal(t, send(t, c.EchoMemoryview, []byte{1}).Data, []byte{1})
	entries := values.Array{DType: "|u1", Shape: []int{1}, Data: []byte{9}}
	echo(t, c.EchoSparse, hints.SparseMatrix{Shape: []int{2, 3}, Coords: [][]int{{1}, {2}}, Data: entries})
	equal(t, send(t, c.Embed, "abc"), []float32{3, 1})
	equal(t, send(t, c.Score, "abc"), 3)
}

func framesComeBack(t *testing.T, c *hints.Client) {
	t.Helper()
	rows := []hints.Part{{UserID: 1}, {UserID: 2}}
	for _, table := range []values.Table{send(t, c.EchoPandas, rows), send(t, c.EchoPolars, rows)} {
		var got []hints.Part
		equal(t, table.Decode(&got), nil)
		equal(t, got, rows)
		fails(t, table.Decode(new([]hints.Box)), "$.width: it's missing")
	}
	equal(t, send(t, c.EchoSeries, []int{1, 2}).Len(), 2)
	echo(t, c.EchoPolarsSeries, any([]any{"a"}))
}
