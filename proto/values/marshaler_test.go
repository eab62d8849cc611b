package values_test

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
	"github.com/snakepit-go/snakepit/proto/values"
)

// money shows what it holds only by its methods.
type money struct{ cents int64 }

func (m money) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, `"%d.%02d"`, m.cents/100, m.cents%100), nil
}

func (m *money) UnmarshalJSON(text []byte) error {
	var whole, cents int64
	if _, err := fmt.Sscanf(string(text), `"%d.%02d"`, &whole, &cents); err != nil {
		return errors.New("money looks like 12.34")
	}
	m.cents = 100*whole + cents
	return nil
}

// level is a number to this program and a word in JSON; its methods are the pointer's.
type level int

func (l *level) MarshalJSON() ([]byte, error) { return json.Marshal([]string{"low", "high"}[*l]) }

func (l *level) UnmarshalJSON(text []byte) error {
	switch string(text) {
	case `"low"`:
		*l = 0
	case `"high"`:
		*l = 1
	default:
		return errors.New("neither low nor high")
	}
	return nil
}

// both has a text and a JSON; encoding/json takes the latter.
type both struct{ n int }

func (b both) MarshalJSON() ([]byte, error)  { return json.Marshal(map[string]int{"n": b.n}) }
func (b both) MarshalText() ([]byte, error)  { return fmt.Append(nil, b.n), nil }
func (b *both) UnmarshalText(t []byte) error { _, err := fmt.Sscan(string(t), &b.n); return err }
func (b *both) UnmarshalJSON(t []byte) error {
	var m map[string]int
	err := json.Unmarshal(t, &m)
	b.n = m["n"]
	return err
}

// point has a MarshalJSON for others; its fields say all, so that they travel.
type point struct {
	X int `json:"x"`
	Y int `msgpack:"y"`
}

func (point) MarshalJSON() ([]byte, error) { return []byte(`"a point"`), nil }

type stamped struct {
	time.Time
}

type Price struct{ money }

type Money struct{ money }

// Priced embeds a type that writes itself, and has more to say.
type Priced struct {
	Money
	Name string
}

func TestTypesThatWriteThemselvesArriveAsEncodingJSONHasThem(t *testing.T) {
	at := time.Date(2024, 1, 2, 3, 4, 5, 0, time.UTC)
	high := level(1)
	counter, flag := new(atomic.Int64), new(atomic.Pointer[string])
	counter.Store(7)
	type counted struct {
		N    atomic.Int32
		Lock sync.Mutex
	}
	name := "x"
	flag.Store(&name)
	for _, c := range []struct{ in, want any }{
		{money{1234}, "12.34"},
		{&money{1234}, "12.34"},
		{[]money{{1}, {2}}, []any{"0.01", "0.02"}},
		{map[string]money{"a": {5}}, map[string]any{"a": "0.05"}},
		{struct{ M any }{money{5}}, map[string]any{"M": "0.05"}},
		{struct{ M *money }{}, map[string]any{"M": nil}},
		{Price{money{5}}, "0.05"},
		{Priced{Money{money{5}}, "x"}, map[string]any{"Money": "0.05", "Name": "x"}},
		{high, "high"},
		{&high, "high"},
		{[]level{0, 1}, []any{"low", "high"}},
		{map[level]int{1: 2}, values.Map{{Key: int64(1), Value: int64(2)}}},
		{both{3}, map[string]any{"n": int64(3)}},
		{map[both]int{{3}: 2}, map[string]any{"3": int64(2)}},
		{point{1, 2}, map[string]any{"x": int64(1), "y": int64(2)}},
		{stamped{at}, "2024-01-02T03:04:05Z"},
		{struct{ At values.Date }{values.Date{Year: 2024, Month: 1, Day: 2}}, map[string]any{"At": values.Date{Year: 2024, Month: 1, Day: 2}}},
		{*big.NewFloat(1.5), "1.5"},
		{big.NewRat(1, 3), "1/3"},
		{*big.NewRat(1, 3), "1/3"},
		{netip.MustParseAddr("::1"), "::1"},
		{sql.NullString{String: "x", Valid: true}, map[string]any{"String": "x", "Valid": true}},
		{counter, int64(7)},
		{flag, "x"},
		{&counted{}, map[string]any{"N": int64(0)}},
		{errors.New("no"), "no"},
		{fmt.Errorf("at: %w", fs.ErrNotExist), "at: file does not exist"},
		{&fs.PathError{Op: "open", Path: "a", Err: fs.ErrNotExist}, map[string]any{"Op": "open", "Path": "a", "Err": "file does not exist"}},
		{json.Number("1.5"), 1.5},
		{struct{}{}, map[string]any{}},
	} {
		var got any
		if err := values.Decode(encode(t, c.in), &got); err != nil || !cmp.Equal(got, c.want, same()) {
			t.Errorf("%T = %v, %v; want %v", c.in, got, err, c.want)
		}
	}
}

func TestTypesThatReadThemselvesDoSo(t *testing.T) {
	at := time.Date(2024, 1, 2, 3, 4, 5, 0, time.UTC)
	for name, c := range map[string]struct {
		got  func(testing.TB) (any, error)
		want any
	}{
		"JSON":                       {into[money]("12.34"), money{1234}},
		"JSON in a slice":            {into[[]*money]([]string{"12.34"}), []*money{{1234}}},
		"JSON in a field":            {into[struct{ M money }](map[string]string{"M": "12.34"}), struct{ M money }{money{1234}}},
		"JSON of the pointer":        {into[level]("high"), level(1)},
		"the number itself":          {into[level](1), level(1)},
		"a number as key":            {into[map[level]int](map[int]int{1: 2}), map[level]int{1: 2}},
		"JSON before text":           {into[both](map[string]int{"n": 3}), both{3}},
		"text where no JSON comes":   {into[both]("3"), both{3}},
		"text as key":                {into[map[both]int](map[string]int{"3": 2}), map[both]int{{3}: 2}},
		"fields":                     {into[point](map[string]int{"x": 1, "y": 2}), point{1, 2}},
		"a naive one":                {into[[]stamped]([]any{values.NaiveTime{Time: at}}), []stamped{{at}}},
		"times of numpy":             {into[[]stamped](ticks("<M8[s]", at.Unix())), []stamped{{at}}},
		"a datetime into a wrapper":  {into[stamped](at), stamped{at}},
		"raw JSON":                   {into[json.RawMessage](map[string]any{"a": []any{1, "x", 1.5}}), json.RawMessage(`{"a":[1,"x",1.5]}`)},
		"raw JSON inside":            {into[map[string]json.RawMessage](map[string]any{"a": "x"}), map[string]json.RawMessage{"a": json.RawMessage(`"x"`)}},
		"raw JSON from bytes":        {into[json.RawMessage]([]byte(`{"a":1}`)), json.RawMessage(`{"a":1}`)},
		"raw JSON from other bytes":  {into[json.RawMessage]([]byte("hi")), json.RawMessage(`"aGk="`)},
		"a number":                   {into[json.Number](7), json.Number("7")},
		"a large number":             {into[json.Number](new(big.Int).Lsh(big.NewInt(1), 70)), json.Number("1180591620717411303424")},
		"numbers inside":             {into[[]json.Number]([]any{1.5, "2"}), []json.Number{"1.5", "2"}},
		"a number of numpy":          {into[json.Number](values.Scalar{DType: "|i1", Data: []byte{5}}), json.Number("5")},
		"an int into a big.Float":    {into[*big.Float](3), big.NewFloat(3)},
		"a float into a big.Rat":     {into[big.Rat](0.5), *big.NewRat(1, 2)},
		"text into a big.Rat":        {into[*big.Rat]("1/3"), big.NewRat(1, 3)},
		"text into a sql.NullString": {into[sql.NullString]("x"), sql.NullString{String: "x", Valid: true}},
		"nil into a sql.NullInt64":   {into[sql.NullInt64](nil), sql.NullInt64{}},
		"a map into a sql.Null":      {into[sql.Null[int]](sql.Null[int]{V: 3, Valid: true}), sql.Null[int]{V: 3, Valid: true}},
	} {
		got, err := c.got(t)
		options := cmp.Options{
			same(), cmp.AllowUnexported(money{}, both{}),
			cmp.Comparer(func(a, b big.Rat) bool { return a.Cmp(&b) == 0 }), cmp.Comparer(func(a, b big.Float) bool { return a.Cmp(&b) == 0 }),
		}
		if err != nil || !cmp.Equal(got, c.want, options) {
			t.Errorf("%s: %v, %v; want %v", name, got, err, c.want)
		}
	}
	for want, err := range map[string]error{
		"$.a: money looks like":       values.Decode(encode(t, map[string]string{"a": "x"}), new(map[string]money)),
		"$[0]: neither low nor":       values.Decode(encode(t, []string{"x"}), new([]level)),
		`$: "x" is no number`:         values.Decode(encode(t, "x"), new(json.Number)),
		"$: expected a string, got t": values.Decode(encode(t, true), new(json.Number)),
	} {
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%v; want %s…", err, want)
		}
	}
}

// visit has a time behind its UnmarshalJSON.
type visit struct{ at time.Time }

func (v *visit) UnmarshalJSON(text []byte) error {
	var fields struct{ At time.Time }
	err := json.Unmarshal(text, &fields)
	v.at = fields.At
	return err
}

func TestTimesWithoutAZoneAreUTCForUnmarshalJSON(t *testing.T) {
	at := time.Date(2024, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, sent := range []any{at, values.NaiveTime{Time: at}, at.In(time.FixedZone("", 3600))} {
		var got []visit
		if err := values.Decode(encode(t, []any{map[string]any{"at": sent}}), &got); err != nil || !got[0].at.Equal(at) {
			t.Errorf("%v became %v, %v", sent, got, err)
		}
	}
	var stamp timestamppb.Timestamp
	if err := values.Decode(encode(t, values.NaiveTime{Time: at}), &stamp); err != nil || !stamp.AsTime().Equal(at) {
		t.Errorf("%v, %v", stamp.AsTime(), err)
	}
}

// maybe tells null from nothing.
type maybe struct {
	given bool
	n     int
}

func (m *maybe) UnmarshalJSON(text []byte) error {
	m.given = true
	return json.Unmarshal(text, &m.n)
}

func TestTypesThatReadThemselvesAreToldOfNil(t *testing.T) {
	var out struct {
		A, B maybe
		M    money // takes no null
		R    json.RawMessage
	}
	out.M.cents = 5
	if err := values.Decode(encode(t, map[string]any{"A": nil, "M": nil, "R": nil}), &out); err != nil || !out.A.given || out.B.given || out.M.cents != 0 || string(out.R) != "null" {
		t.Errorf("%+v, %v", out, err)
	}
}

func TestAtomicsAreRead(t *testing.T) {
	var out struct {
		N  atomic.Int64
		On atomic.Bool
		P  atomic.Pointer[string]
	}
	if err := values.Decode(encode(t, map[string]any{"N": 7, "On": true, "P": "x"}), &out); err != nil || out.N.Load() != 7 || !out.On.Load() || *out.P.Load() != "x" {
		t.Errorf("%v, %v, %v: %v", out.N.Load(), out.On.Load(), out.P.Load(), err)
	}
}

func TestNumbersTravelAsTextWhereTheTagSaysSo(t *testing.T) {
	type order struct {
		ID    int64    `json:"id,string"`
		Price *float64 `json:"price,string"`
		Paid  bool     `json:"paid,string"`
		Note  string   `json:"note,string"`
	}
	in := order{ID: 1<<62 + 1, Price: new(1.5), Paid: true, Note: "5"}
	var fields map[string]any
	want := map[string]any{"id": "4611686018427387905", "price": "1.5", "paid": "true", "note": "5"}
	if err := values.Decode(encode(t, in), &fields); err != nil || !cmp.Equal(fields, want) {
		t.Errorf("%v, %v; want %v", fields, err, want)
	}
	var out order
	if err := values.Decode(encode(t, in), &out); err != nil || !cmp.Equal(in, out) {
		t.Errorf("%v, %v", out, err)
	}
	if err := values.Decode(encode(t, map[string]any{"id": 5, "price": nil}), &out); err != nil || out.ID != 5 || out.Price != nil {
		t.Errorf("%v, %v", out, err)
	}
	if err := values.Decode(encode(t, map[string]any{"id": "x"}), &out); text(err) != `$.id: "x" is no number that a float64 holds` {
		t.Error(err)
	}
}

func TestProtobufMessagesSurviveTheRoundTrip(t *testing.T) {
	object, err := structpb.NewStruct(map[string]any{"a": []any{1.0, "x", nil}})
	if err != nil {
		t.Fatal(err)
	}
	at := timestamppb.New(time.Date(2024, 1, 2, 3, 4, 5, 0, time.UTC))
	open := &snakepitv1.HostStreamRequest{Kind: &snakepitv1.HostStreamRequest_Open{Open: &snakepitv1.HostStreamOpen{Payload: []byte{1, 2}, Input: true}}}
	for _, c := range []struct {
		in   proto.Message
		want any
	}{
		{object, map[string]any{"a": []any{int64(1), "x", nil}}},
		{at, "2024-01-02T03:04:05Z"},
		{durationpb.New(1500 * time.Millisecond), "1.500s"},
		{wrapperspb.Int64(1 << 60), int64(1 << 60)},
		{open, map[string]any{"open": map[string]any{"payload": []byte{1, 2}, "input": true}}},
		{(*snakepitv1.HostStreamOpen)(nil), nil},
	} {
		data := encode(t, c.in)
		var got any
		if err := values.Decode(data, &got); err != nil || !cmp.Equal(got, c.want) {
			t.Errorf("%T = %v, %v; want %v", c.in, got, err, c.want)
		}
		out := c.in.ProtoReflect().New().Interface()
		if err := values.Decode(data, out); err != nil || c.want != nil && !proto.Equal(out, c.in) {
			t.Errorf("%T became %v, %v", c.in, out, err)
		}
	}
	// As a struct of its fields it was written, too, and is still read.
	var out timestamppb.Timestamp
	if err := values.Decode(encode(t, map[string]int{"seconds": 5}), &out); err != nil || out.GetSeconds() != 5 {
		t.Errorf("%v, %v", out.GetSeconds(), err)
	}
}
