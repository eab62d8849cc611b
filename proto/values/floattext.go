package values

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// Floats of everyday size are converted here, exactly, with integers of 128 bits. Package strconv is made for all sizes, and
// takes three times as long, which is most of the time of a vector in JSON.

// powersOf5 has all powers of five that 63 bits hold.
var powersOf5 = func() (table [28]uint64) { //nolint:gochecknoglobals // a constant
	table[0] = 1
	for i := 1; i < len(table); i++ {
		table[i] = 5 * table[i-1]
	}
	return table
}()

// floatOfDecimal returns the float that is nearest to digits / 10^places. places must be an index of powersOf5.
func floatOfDecimal(digits uint64, places int) float64 {
	if digits == 0 {
		return 0
	}
	up, down := bits.LeadingZeros64(digits), bits.LeadingZeros64(powersOf5[places])
	digits <<= up
	quotient, rest := bits.Div64(digits>>2, digits<<62, powersOf5[places]<<down)
	if rest != 0 {
		quotient |= 1 // The lowest of more than 60 bits only breaks a tie.
	}
	scale := math.Float64frombits(uint64(1023+down-up-62-places) << 52) //nolint:gosec // the exponent is far from its limits
	return float64(int64(quotient)) * scale                             //nolint:gosec // it has 63 bits
}

// appendFixed writes the shortest decimal that reads back as f, with a point and without an exponent. f is at least 1e-6.
// It reports false if f is so large that its precision has no room for quarters.
func appendFixed(b []byte, f float64, size int) ([]byte, bool) {
	precision := 53
	if size == 32 {
		precision = 24
	}
	word := math.Float64bits(f)
	significand, exponent := (word&(1<<52-1)|1<<52)>>(53-precision), int(word>>52)-1022-precision
	if exponent > -2 {
		return b, false
	}
	digits, places := shortestDecimal(significand, exponent)
	return appendDecimal(b, digits, places), true
}

// shortestDecimal returns the decimal digits / 10^places with the fewest digits that is nearer to c × 2^q than to the floats
// beside it. It's Raffaello Giulietti's algorithm Schubfach, with exact products.
func shortestDecimal(c uint64, q int) (digits uint64, places int) {
	const log2, logOf4Thirds = 1262611, 524031 // to the base 10, with 22 binary places
	places, toLower := -((q * log2) >> 22), uint64(2)
	if c&(c-1) == 0 { // Below a power of two, floats are twice as dense.
		places, toLower = -((q*log2 - logOf4Thirds) >> 22), 1
	}
	factor, shift := powersOf5[places], -q-places
	// These three count quarters of the last digit. An even c has the ends of its interval.
	lower := scaledToOdd(4*c-toLower, factor, shift) + c&1
	middle := scaledToOdd(4*c, factor, shift)
	upper := scaledToOdd(4*c+2, factor, shift) - c&1
	digits = middle / 4
	switch tens := digits / 10 * 10; {
	case lower <= 4*tens:
		return tens, places
	case 4*(tens+10) <= upper:
		return tens + 10, places
	}
	isNearerToNext := middle+digits&1 > 4*digits+2
	if lower > 4*digits || (isNearerToNext && 4*(digits+1) <= upper) {
		digits++
	}
	return digits, places
}

// scaledToOdd returns n × factor / 2^shift, and sets the lowest bit if that isn't exact.
func scaledToOdd(n, factor uint64, shift int) uint64 {
	high, low := bits.Mul64(n, factor)
	scaled := high<<(64-shift) | low>>shift
	if low<<(64-shift) != 0 {
		scaled |= 1
	}
	return scaled
}

// appendDecimal writes digits / 10^places with at least one digit on each side of the point. places is from 1 to 23.
func appendDecimal(b []byte, digits uint64, places int) []byte {
	var text [24]byte
	high, middle, low := eightDigits(digits/1e16), eightDigits(digits/1e8%1e8), eightDigits(digits%1e8)
	binary.LittleEndian.PutUint64(text[:], high+'0'*lowBits)
	binary.LittleEndian.PutUint64(text[8:], middle+'0'*lowBits)
	binary.LittleEndian.PutUint64(text[16:], low+'0'*lowBits)
	point := len(text) - places
	start := zeroDigits(bits.TrailingZeros64(high), bits.TrailingZeros64(middle), bits.TrailingZeros64(low))
	end := len(text) - zeroDigits(bits.LeadingZeros64(low), bits.LeadingZeros64(middle), bits.LeadingZeros64(high))
	b = append(b, text[min(start, point-1):point]...)
	return append(append(b, '.'), text[point:max(end, point+1)]...)
}

// eightDigits spreads a number below 1e8 over eight bytes, with its first digit in the lowest byte.
func eightDigits(n uint64) uint64 {
	fours := n/1e4 | n%1e4<<32
	hundreds := fours * 10486 >> 20 & 0x7f_0000_007f
	twos := hundreds | (fours-100*hundreds)<<16
	tens := twos * 103 >> 10 & 0x000f_000f_000f_000f
	return tens | (twos-10*tens)<<8
}

// zeroDigits counts the zeros at one end of three words of digits, from each word's zero bits at that end.
func zeroDigits(outer, middle, inner int) int {
	switch {
	case outer < 64:
		return outer / 8
	case middle < 64:
		return 8 + middle/8
	}
	return 16 + inner/8
}
