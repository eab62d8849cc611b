//go:build integration && unix

package values_test

import (
	"math/big"
	"math/rand/v2"
	"net/netip"
	"net/url"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/values"
)

// everything has a field of each type that Go programs send.
type everything struct {
	Bool     bool              `json:"bool"`
	Small    int8              `json:"small"`
	Int      int64             `json:"int"`
	Unsigned uint64            `json:"unsigned"`
	Huge     *big.Int          `json:"huge"`
	Single   float32           `json:"single"`
	Double   float64           `json:"double"`
	Complex  complex128        `json:"complex"`
	Text     string            `json:"text"`
	FileName string            `json:"file_name"` // any bytes, as Unix has them
	Bytes    []byte            `json:"bytes"`
	Fixed    [3]uint16         `json:"fixed"`
	Numbers  []float64         `json:"numbers"`
	Nested   [][]int           `json:"nested"`
	ByText   map[string]int    `json:"by_text"`
	ByNumber map[int]string    `json:"by_number"`
	Optional *string           `json:"optional"`
	Quoted   int               `json:"quoted,string"`
	Time     time.Time         `json:"time"`
	Wait     time.Duration     `json:"wait"`
	Day      values.Date       `json:"day"`
	Price    values.Decimal    `json:"price"`
	ID       values.UUID       `json:"id"`
	Address  netip.Addr        `json:"address"`
	Page     url.URL           `json:"page"`
	Inner    []everything      `json:"inner,omitempty"`
	Cents    cents             `json:"cents"`
	Renamed  map[string]string `json:"renamed"`
}

// cents writes itself as JSON only.
type cents struct{ n int64 }

func (c cents) MarshalJSON() ([]byte, error) { return big.NewInt(c.n).MarshalJSON() }

func (c *cents) UnmarshalJSON(text []byte) error {
	var n big.Int
	err := n.UnmarshalJSON(text)
	c.n = n.Int64()
	return err
}

func random(r *rand.Rand, depth int) everything {
	bytes := make([]byte, r.IntN(20))
	for i := range bytes {
		bytes[i] = byte(r.Uint32())
	}
	runes := make([]rune, r.IntN(9))
	for i := range runes {
		runes[i] = rune(r.IntN(0xd800))
	}
	text := string(runes)
	e := everything{
		Bool: r.IntN(2) == 0, Small: int8(r.Uint32()), Int: int64(r.Uint64() >> r.IntN(64)), Unsigned: r.Uint64() >> r.IntN(64),
		Huge: new(big.Int).Lsh(big.NewInt(r.Int64()-1<<62), uint(r.IntN(100))), Single: float32(r.NormFloat64()), Double: r.NormFloat64() * 1e9,
		Complex: complex(r.NormFloat64(), 1), Text: text, FileName: string(bytes), Bytes: bytes, Fixed: [3]uint16{uint16(r.Uint32()), 2},
		Numbers: []float64{r.Float64(), float64(r.IntN(9))}, Nested: [][]int{{r.IntN(9)}, {}}, ByText: map[string]int{text: 1, "k" + text: -r.IntN(99)},
		ByNumber: map[int]string{r.IntN(99): text, -1: "x"}, Quoted: r.IntN(1000) - 500,
		Time: time.Unix(r.Int64N(1<<33), r.Int64N(1e6)*1000).UTC(), Wait: time.Duration(r.Int64N(1<<40)) * time.Microsecond,
		Day: values.Date{Year: 1 + r.IntN(9999), Month: time.Month(1 + r.IntN(12)), Day: 1 + r.IntN(28)}, Price: "1.50", ID: values.UUID{1, byte(r.Uint32())},
		Address: netip.AddrFrom4([4]byte{10, 0, 0, byte(r.Uint32())}), Page: url.URL{Scheme: "https", Host: "example.org", Path: "/a"},
		Cents: cents{r.Int64N(1e6)}, Renamed: map[string]string{string(bytes): text},
	}
	if r.IntN(2) == 0 {
		e.Optional = &text
	}
	for range r.IntN(3 - depth) {
		e.Inner = append(e.Inner, random(r, depth+1))
	}
	return e
}

// TestGoValuesComeBackFromPython sends values of all kinds of Go types to Python, which gives them back.
func TestGoValuesComeBackFromPython(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	same := cmp.Options{
		cmpopts.EquateComparable(netip.Addr{}), cmp.AllowUnexported(cents{}),
		cmp.Comparer(func(a, b *big.Int) bool { return a.Cmp(b) == 0 }),
	}
	r := rand.New(rand.NewPCG(1, 2))
	sent := make([]everything, 100)
	for i := range sent {
		sent[i] = random(r, 0)
	}
	for where, sp := range callers(t) {
		if diff := cmp.Diff(sent, call[[]everything](t, sp, "echo", args{"value": sent}), same); diff != "" {
			t.Errorf("%s: a result isn't the argument that it was:\n%.3000s", where, diff)
		}
		var chunks []everything
		for chunk, err := range snakepit.Stream[everything](t.Context(), sp, "echo_each", nil, snakepit.InputOf(sent...)) {
			if err != nil {
				t.Fatal(err)
			}
			chunks = append(chunks, chunk)
		}
		if diff := cmp.Diff(sent, chunks, same); diff != "" {
			t.Errorf("%s: a chunk isn't what came in:\n%.3000s", where, diff)
		}
	}
}
