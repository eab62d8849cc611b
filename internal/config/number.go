package config

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// plainNumber prepares a number, with or without a unit, for strconv. It removes the spaces around the number
// and the underscores between digits. A no-break space becomes a plain space.
func plainNumber(text string) string {
	text = strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return ' '
		}
		return r
	}, text))
	if !strings.Contains(text, "_") {
		return text
	}
	var b strings.Builder
	for i := range len(text) {
		betweenDigits := i > 0 && i < len(text)-1 && isDigit(text[i-1]) && isDigit(text[i+1])
		if text[i] != '_' || !betweenDigits {
			b.WriteByte(text[i])
		}
	}
	return b.String()
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// wholeNumber is what an error calls an integer.
const wholeNumber = "whole number"

func parseInt(text string) (int, error) {
	plain := plainNumber(text)
	if strings.ContainsAny(plain, ", '\u2019") && thousands().MatchString(plain) {
		plain = strings.NewReplacer(",", "", " ", "", "'", "", "\u2019", "").Replace(plain)
	}
	if n, err := strconv.Atoi(plain); err == nil {
		return n, nil
	}
	if n, ok := wholeFloat(plain); ok {
		return n, nil
	}
	return 0, notA(wholeNumber, text)
}

// thousands matches a whole number whose digits stand in groups of three. In a whole number, unlike in a
// length of time, a comma can't begin decimals. A point isn't accepted between the groups, because some
// programs write every number with decimals.
func thousands() *regexp.Regexp {
	return regexp.MustCompile(`^[+-]?[1-9]\d{0,2}(?:(?:,\d{3})+|(?: \d{3})+|(?:['\x{2019}]\d{3})+)$`)
}

// wholeFloat reads 1e+06 and 4.0, as programs that know only floats write whole numbers.
// 1.000 is a thousand in many countries, and isn't read.
func wholeFloat(text string) (int, bool) {
	if !strings.ContainsAny(text, "eE") && !strings.HasSuffix(text, ".0") {
		return 0, false
	}
	const exact = 1 << 53 // every whole number up to it is a float
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || n != math.Trunc(n) || math.Abs(n) > exact {
		return 0, false
	}
	return int(n), true
}

// parseNumber reads 0.25 or 25%.
func parseNumber(text string) (float64, error) {
	plain, percent := strings.CutSuffix(plainNumber(text), "%")
	n, err := strconv.ParseFloat(strings.TrimSpace(plain), 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		return 0, notA("number", text)
	}
	if percent {
		n /= 100
	}
	return n, nil
}

// notA returns the error for a text that isn't a value of a kind. Where it can, the error says how to write
// such a value.
func notA(kind, text string, forms ...string) error {
	parts := commaNumber().FindStringSubmatch(plainNumber(text))
	before, after, hasPoint := strings.Cut(plainNumber(text), ".")
	mayBeThousands := hasPoint && len(after) == 3 && strings.Trim(before+after, "0123456789") == ""
	switch {
	case kind == wholeNumber && mayBeThousands:
		return fmt.Errorf("%q is no %s; the point may part thousands or decimals: write %s%s without it", clip(text), kind, before, after)
	case kind == wholeNumber:
		return fmt.Errorf("%q is no %s", clip(text), kind)
	case parts != nil && len(parts[2]) == 3:
		return fmt.Errorf("%q has a comma, which could separate thousands or decimals: write %s%s%s or %[2]s.%[3]s%[4]s", clip(text), parts[1], parts[2], parts[3])
	case parts != nil:
		return fmt.Errorf("%q has a comma; write %s.%s%s", clip(text), parts[1], parts[2], parts[3])
	case len(forms) > 0:
		return fmt.Errorf("%q is no %s; write %s", clip(text), kind, strings.Join(forms, ", "))
	}
	return fmt.Errorf("%q is no %s", clip(text), kind)
}

// commaNumber matches a number with one comma, which a unit may follow.
func commaNumber() *regexp.Regexp {
	return regexp.MustCompile(`^([+-]?\d{1,18}),(\d{1,18})( ?[A-Za-z%]{0,12})$`)
}
