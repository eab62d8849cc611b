package values

import (
	"encoding/binary"
	"encoding/json"
	"strconv"
)

// maxExactDigits is how many digits always fit a uint64.
const maxExactDigits = 19

// A numeral is a number of JSON, without its sign.
type numeral struct {
	digits   uint64 // all of them, without the point; wrong if count is above maxExactDigits
	count    int    // of the digits from the first that isn't zero
	places   int    // the digits after the point, less the exponent
	isFloat  bool
	isBeyond bool // its exponent has many digits
}

// number writes an int of any size, or a float if the number has a fraction or an exponent.
func (s *jsonScanner) number() error {
	start, sign := s.at, int64(1)
	if s.accept('-') {
		sign = -1
	}
	var n numeral
	if err := s.numeral(&n); err != nil {
		return err
	}
	switch text := s.text[start:s.at]; {
	case !n.isFloat && n.count < maxExactDigits:
		s.buf = appendInt(s.buf, sign*int64(n.digits)) //nolint:gosec // 18 digits fit
	case !n.isFloat, len(text) > maxDigits:
		return s.jsonNumber(json.Number(text))
	case n.count <= maxExactDigits && !n.isBeyond && 0 <= n.places && n.places < len(powersOf5):
		s.buf = appendFloat64(s.buf, float64(sign)*floatOfDecimal(n.digits, n.places))
	default:
		f, err := strconv.ParseFloat(string(text), 64)
		if err != nil {
			return errNoFloat(string(text))
		}
		s.buf = appendFloat64(s.buf, f)
	}
	return nil
}

func (s *jsonScanner) numeral(n *numeral) error {
	if !s.accept('0') && s.digits(n) == 0 {
		return s.unexpected("in numeric literal")
	}
	if s.accept('.') {
		n.isFloat = true
		for n.count == 0 && s.accept('0') {
			n.places++
		}
		n.places += s.digits(n)
		if n.places == 0 {
			return s.unexpected("after decimal point in numeric literal")
		}
	}
	if s.accept('e') || s.accept('E') {
		return s.exponent(n)
	}
	return nil
}

func (s *jsonScanner) exponent(n *numeral) error {
	sign := 1
	if !s.accept('+') && s.accept('-') {
		sign = -1
	}
	var exponent numeral
	if s.digits(&exponent) == 0 {
		return s.unexpected("in exponent of numeric literal")
	}
	n.isFloat, n.isBeyond = true, exponent.count > 3
	n.places -= sign * int(exponent.digits) //nolint:gosec // it counts only with three digits
	return nil
}

// digits adds the digits that come next to n, and returns how many they are.
func (s *jsonScanner) digits(n *numeral) int {
	text, value, count := s.text[s.at:], n.digits, 0
	for ; len(text)-count >= 8; count += 8 {
		eight, ok := valueOfEight(binary.LittleEndian.Uint64(text[count:]))
		if !ok {
			break
		}
		value = 1e8*value + eight
	}
	for ; count < len(text) && isDigit(text[count]); count++ {
		value = 10*value + uint64(text[count]-'0')
	}
	s.at += count
	n.digits, n.count = value, n.count+count
	return count
}

// valueOfEight reads eight characters, the first in the lowest byte. It reports false unless all are digits.
func valueOfEight(w uint64) (uint64, bool) {
	digits := w - '0'*lowBits
	if (digits|(w+(0x7f-'9')*lowBits))&highBits != 0 {
		return 0, false
	}
	twos := (10*digits + digits>>8) & 0x00ff_00ff_00ff_00ff
	fours := (100*twos + twos>>16) & 0x0000_ffff_0000_ffff
	return (1e4*fours + fours>>32) & 0xffff_ffff, true
}
