package values

import (
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

// someFloats yields random floats of the sizes that are converted without strconv and beyond them, short decimals, and the
// floats around powers of two and ten.
func someFloats(yield func(float64) bool) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		yield(math.Ldexp(1+r.Float64(), r.IntN(90)-24))
		yield(float64(r.IntN(100_000)) / math.Pow10(r.IntN(9)))
		yield(math.Ldexp(float64(r.IntN(1<<24)), -r.IntN(30)))
	}
	for e := -24; e < 70; e++ {
		for _, f := range []float64{math.Ldexp(1, e), math.Pow10(e / 3)} {
			yield(f)
			yield(math.Nextafter(f, 0))
			yield(math.Nextafter(f, math.Inf(1)))
		}
	}
}

func TestFloatIsWrittenAsByStrconv(t *testing.T) {
	t.Parallel()
	for f := range someFloats {
		for size, f := range map[int]float64{64: f, 32: -float64(float32(f))} {
			want := strconv.FormatFloat(f, 'f', -1, size)
			if !strings.Contains(want, ".") {
				want += ".0"
			}
			got := string(appendFloat(nil, f, size))
			isTie := size == 32 && f == -0x1p-12 // strconv rounds it to the odd digit
			if got != want && !isTie && 1e-6 <= math.Abs(f) && math.Abs(f) < 1e21 {
				t.Errorf("got %s, want %s with %d bits", got, want, size)
			}
		}
	}
}

func TestFloatIsReadAsByStrconv(t *testing.T) {
	t.Parallel()
	texts := []string{"-0.0", "0e0", "0.000", "9007199254740993.0", "900719925474099.25", "1e-27", "1e-28", "1.5E+1", "1e-00001", "9999999999.999999999", "99999999999.999999999"}
	places := 0
	for f := range someFloats {
		places = places%24 + 1
		texts = append(texts, strconv.FormatFloat(f, 'e', -1, 64), strconv.FormatFloat(-f, 'f', places, 64))
	}
	for _, text := range texts {
		want, _ := strconv.ParseFloat(text, 64)
		if got, err := FromJSON([]byte(text)); err != nil || string(got) != string(appendFloat64(nil, want)) {
			t.Fatalf("%s became %x, error %v", text, got, err)
		}
	}
}
