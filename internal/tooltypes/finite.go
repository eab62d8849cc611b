package tooltypes

import "math"

// Finite gives zero for NaN and the infinities, which JSON lacks. In a report of progress, zero is "not known".
func Finite(number float64) float64 {
	if math.IsNaN(number) || math.IsInf(number, 0) {
		return 0
	}
	return number
}
