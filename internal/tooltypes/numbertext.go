package tooltypes

import (
	"encoding/json"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// maxDigits is Python's limit for an integer in a text.
const maxDigits = 4300

var decimal = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)

// ParseNumber reads a number such as 007, +1 or .5. An integer is a json.RawMessage with all its digits, and any
// other number a float64.
func ParseNumber(text string) (number any, ok bool) {
	text = strings.TrimSpace(text)
	if len(text) > maxDigits || !decimal.MatchString(text) {
		return nil, false
	}
	if whole, ok := new(big.Int).SetString(text, 10); ok {
		return json.RawMessage(whole.String()), true
	}
	number, err := strconv.ParseFloat(text, 64)
	return number, err == nil
}

// Finite gives zero for NaN and the infinities, which JSON lacks. In a report of progress, zero is "not known".
func Finite(number float64) float64 {
	if math.IsNaN(number) || math.IsInf(number, 0) {
		return 0
	}
	return number
}
