package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// inUnit gives a bare number its unit.
func inUnit(text string, unit Unit) string {
	if unit == Own {
		return text
	}
	if _, err := strconv.ParseFloat(plainNumber(text), 64); err != nil {
		return text
	}
	return plainNumber(text) + string(unit)
}

// ParseDuration reads a length of time as the knobs do: 500ms, 2s, 1h30m, 7d,
// "30 minutes", or plain seconds. Case doesn't matter, but for M, which may also be
// a month.
func ParseDuration(text string) (time.Duration, error) { return parseDuration(text) }

func parseDuration(text string) (time.Duration, error) {
	plain := plainNumber(text)
	if s, err := strconv.ParseFloat(plain, 64); err == nil {
		return scaled(s, time.Second, text)
	}
	if d, err := time.ParseDuration(plain); err == nil {
		return d, nil
	}
	sum := 0.0
	for rest := plain; rest != ""; {
		number, word, after := cutMeasure(rest)
		n, err := strconv.ParseFloat(number, 64)
		unit := unitOf(word)
		misplacedMinus := n < 0 && rest != plain // only the first number may be negative
		if err != nil || unit == 0 || misplacedMinus {
			return 0, notA("length of time", text, "500ms", "2s", "1h30m", "30 minutes", "or plain seconds")
		}
		sum += n * float64(unit)
		rest = after
	}
	return scaled(sum, 1, text)
}

// cutMeasure cuts the first number and its unit off "1 hour 30 minutes".
func cutMeasure(text string) (number, unit, rest string) {
	i := 0
	for i < len(text) && (isDigit(text[i]) || strings.IndexByte("+-.", text[i]) >= 0) {
		i++
	}
	unit = strings.TrimLeft(text[i:], " ")
	end := strings.IndexAny(unit, " .0123456789")
	if end < 0 {
		end = len(unit)
	}
	return text[:i], unit[:end], strings.TrimLeft(unit[end:], " ")
}

// unitOf returns the length of a unit of time, or zero if the word isn't such a unit.
func unitOf(word string) time.Duration {
	if word == "M" {
		return 0
	}
	switch strings.ToLower(word) {
	case "ms", "msec", "msecs", "millisecond", "milliseconds":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return 24 * time.Hour
	case "w", "week", "weeks":
		return 7 * 24 * time.Hour
	}
	return 0
}

func scaled(n float64, unit time.Duration, text string) (time.Duration, error) {
	if d := n * float64(unit); !math.IsNaN(d) && math.Abs(d) < math.MaxInt64 {
		return time.Duration(d), nil
	}
	return 0, fmt.Errorf("%q is no length of time", clip(text))
}

// ParseBytes reads a size as the knobs do: 1048576, 64KiB, 256 MiB, 1.5GiB, 512M or 512MB.
func ParseBytes(text string) (int64, error) { return parseBytes(text) }

func parseBytes(text string) (int64, error) {
	plain := plainNumber(text)
	digits := strings.TrimRight(plain, " abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")
	unit, known := sizeOf(strings.TrimSpace(plain[len(digits):]))
	if !known {
		return 0, badSize(text)
	}
	if n, err := strconv.ParseInt(digits, 10, 64); err == nil && n >= 0 && n <= math.MaxInt64/unit {
		return n * unit, nil
	}
	const exact = 1 << 53 // every whole number up to it is a float
	n, err := strconv.ParseFloat(digits, 64)
	n *= float64(unit)
	partOfByte := unit == 1 && n != math.Trunc(n)
	if err != nil || partOfByte || math.IsNaN(n) || n < 0 || n > exact {
		return 0, badSize(text)
	}
	return int64(n), nil
}

// sizeOf is how many bytes a unit has. K, M, G and T, with or without a B, count in steps of 1024, as
// for the limits of systemd and docker.
func sizeOf(word string) (size int64, known bool) {
	word = strings.ToLower(word)
	if word == "" || word == "b" || word == "byte" || word == "bytes" {
		return 1, true
	}
	for _, u := range byteUnits() {
		full := strings.ToLower(u.Text)
		if slices.Contains([]string{full, full[:2], full[:1], full[:1] + "b"}, word) {
			return u.size, true
		}
	}
	return 0, false
}

func badSize(text string) error {
	return notA("number of bytes", text, "1048576", "64K", "256M or 1G")
}

type byteUnit struct {
	Text string
	size int64
}

func byteUnits() []byteUnit {
	return []byteUnit{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}
}

// formatBytes writes a size in the largest unit that it's a multiple of.
func formatBytes(n int64) string {
	for _, u := range byteUnits() {
		if n > 0 && n%u.size == 0 {
			return strconv.FormatInt(n/u.size, 10) + u.Text
		}
	}
	return strconv.FormatInt(n, 10)
}

// formatDuration is Duration.String without the zeros at its end.
func formatDuration(d time.Duration) string {
	text := d.String()
	if d == 0 || !strings.HasSuffix(text, "m0s") {
		return text
	}
	text = strings.TrimSuffix(text, "0s")
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
