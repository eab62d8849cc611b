package values_test

import (
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/proto/values"
)

type orderLine struct {
	SKU   string  `json:"sku"`
	Count int     `json:"count"`
	Price float64 `json:"price"`
}

type order struct {
	ID       int         `json:"id"`
	Customer string      `json:"customer"`
	Placed   time.Time   `json:"placed"`
	State    string      `json:"state"`
	Note     *string     `json:"note"`
	Lines    []orderLine `json:"lines"`
}

type booking struct {
	ID     values.UUID    `json:"id"`
	Day    values.Date    `json:"day"`
	Amount values.Decimal `json:"amount"`
}

type pointTuple struct {
	X     float64 `json:"x" snakepit:"item"`
	Y     float64 `json:"y" snakepit:"item"`
	Count int     `json:"n" snakepit:"item"`
}

type profile struct {
	Name  *string  `json:"name,omitempty"`
	Age   *int     `json:"age,omitempty"`
	Score *float64 `json:"score"`
	Admin *bool    `json:"admin,omitempty"`
}

type frameRow struct {
	ID    int64     `json:"id"`
	At    time.Time `json:"at"`
	Page  string    `json:"page"`
	Score float64   `json:"score"`
}

func listOf[T any](n int, item func(int) T) []T {
	out := make([]T, n)
	for i := range out {
		out[i] = item(i)
	}
	return out
}

func orderAt(i int) order {
	lines := listOf(3, func(j int) orderLine { return orderLine{"sku-" + strconv.Itoa(i+j), j + 1, 9.99 + float64(j)} })
	return order{ID: i, Customer: "customer " + strconv.Itoa(i), Placed: time.Unix(1.7e9+int64(i), 0).UTC(), State: "open", Lines: lines}
}

type shape struct {
	name  string
	value any
}

// shapes are values such as services send.
func shapes() []shape {
	nested := map[string]map[string]int{}
	for i := range 500 {
		nested["user"+strconv.Itoa(i)] = map[string]int{"read": i, "write": 2 * i, "delete": 1, "share": 0}
	}
	vector := func(i int) []float64 { return listOf(384, func(j int) float64 { return math.Sin(float64(384*i + j)) }) }
	return []shape{
		{"order", orderAt(1)},
		{"orders", listOf(1000, orderAt)},
		{"vectors", listOf(32, vector)},
		{"text", strings.Repeat("Grüße aus Köln, \"zitiert\".\n", 4000)},
		{"bookings", listOf(1000, func(i int) booking {
			return booking{values.UUID{1, byte(i)}, values.Date{Year: 2024, Month: time.May, Day: 1 + i%31}, values.Decimal(strconv.Itoa(i) + ".50")}
		})},
		{"tuples", listOf(5000, func(i int) pointTuple { return pointTuple{float64(i) / 4, 0.5, i} })},
		{"maps", nested},
		{"pointers", listOf(1000, func(i int) profile { return profile{Name: new("Ann"), Age: new(i), Admin: new(true)} })},
		{"any", listOf(1000, func(i int) any {
			return map[string]any{"id": int64(i), "name": "row", "score": 0.5, "tags": []any{"a", "b"}}
		})},
	}
}

func TestShapesComeBackAsTheyWere(t *testing.T) {
	t.Parallel()
	for _, s := range shapes() {
		out := reflect.New(reflect.TypeOf(s.value))
		if err := values.DecodeStrict(encode(t, s.value), out.Interface()); err != nil || !reflect.DeepEqual(out.Elem().Interface(), s.value) {
			t.Errorf("%s differs, error %v", s.name, err)
		}
	}
}

// BenchmarkShapes times each conversion of each shape, and encoding/json for comparison.
func BenchmarkShapes(b *testing.B) {
	for _, s := range shapes() {
		data := encode(b, s.value)
		text, _ := json.Marshal(s.value)
		fresh := func() any { return reflect.New(reflect.TypeOf(s.value)).Interface() }
		timeStep(b, s.name+"/Encode", func() error { _, err := values.Encode(s.value); return err })
		timeStep(b, s.name+"/json.Marshal", func() error { _, err := json.Marshal(s.value); return err })
		timeStep(b, s.name+"/Decode", func() error { return values.Rules{}.Decode(data, fresh()) })
		timeStep(b, s.name+"/json.Unmarshal", func() error { return json.Unmarshal(text, fresh()) })
		timeStep(b, s.name+"/ToJSON", func() error { _, err := values.ToJSON(data); return err })
		timeStep(b, s.name+"/FromJSON", func() error { _, err := values.FromJSON(text); return err })
	}
}

// BenchmarkFrame times a frame of 100,000 rows with texts and times.
func BenchmarkFrame(b *testing.B) {
	const rows = 100_000
	ids := numpyArray(b, listOf(rows, func(i int) int64 { return int64(i) * 1e9 }))
	times := values.Array{DType: "<M8[ns]", Shape: ids.Shape, Data: ids.Data}
	frame := values.Table{Kind: "pandas", Columns: []values.Column{
		{Name: "id", Type: "int64", Values: ids},
		{Name: "at", Type: "datetime64[ns, UTC]", Values: times},
		{Name: "page", Type: "str", Values: listOf(rows, func(i int) any { return "/page/" + strconv.Itoa(i) })},
		{Name: "score", Type: "float64", Values: numpyArray(b, make([]float64, rows))},
	}}
	data := encode(b, frame)
	timeStep(b, "Encode", func() error { _, err := values.Encode(frame); return err })
	timeStep(b, "rows", func() error { return values.Rules{}.Decode(data, new([]frameRow)) })
	timeStep(b, "maps", func() error { return values.Rules{}.Decode(data, new([]map[string]any)) })
	timeStep(b, "Table", func() error { return values.Rules{}.Decode(data, new(values.Table)) })
	timeStep(b, "ToJSON", func() error { _, err := values.ToJSON(data); return err })
}

func timeStep(b *testing.B, name string, step func() error) {
	b.Helper()
	b.Run(name, func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if err := step(); err != nil {
				b.Fatal(err)
			}
		}
	})
}
