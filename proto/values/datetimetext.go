package values

import (
	"bytes"
	"fmt"
	"strings"
	"time"
)

// The texts of dates and times are read and written by hand, since the layouts of package time take several times as long.

const (
	dateSize  = len(time.DateOnly)
	clockSize = len(time.TimeOnly)
)

// digitsOf reads a number of which text has all digits. It's -1 for any other text.
func digitsOf(text []byte) (n int) {
	for _, c := range text {
		if !isDigit(c) {
			return -1
		}
		n = 10*n + int(c-'0')
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// dateOf reads a text like 2024-02-29.
func dateOf(text []byte) (Date, bool) {
	if len(text) != dateSize || text[4] != '-' || text[7] != '-' {
		return Date{}, false
	}
	d := Date{digitsOf(text[:4]), time.Month(digitsOf(text[5:7])), digitsOf(text[8:])}
	isInRange := d.Year >= 0 && d.Month >= time.January && d.Month <= time.December && d.Day >= 1
	return d, isInRange && (d.Day <= 28 || d.Time().Day() == d.Day)
}

// secondsOf reads a text like 12:30 or 12:30:00.
func secondsOf(text []byte) (int, bool) {
	hasSeconds := len(text) == clockSize && text[5] == ':'
	if (!hasSeconds && len(text) != len("12:30")) || text[2] != ':' {
		return 0, false
	}
	hour, minute, second := digitsOf(text[:2]), digitsOf(text[3:5]), 0
	if hasSeconds {
		second = digitsOf(text[6:])
	}
	return 3600*hour + 60*minute + second, min(hour, minute, second) >= 0 && hour < 24 && max(minute, second) < 60
}

// A clockText is a time of day as its text has it.
type clockText struct {
	seconds, nanos int
	offset         int // in seconds
	hasOffset      bool
	zone           []byte // all that follows the fraction
	name           []byte // of the zone
}

// clockOf reads a text like 12:30:00.5+01:00[Europe/Berlin].
func clockOf(text []byte) (c clockText, ok bool) {
	if len(text) < clockSize {
		return c, false
	}
	if c.seconds, ok = secondsOf(text[:clockSize]); !ok {
		return c, false
	}
	c.nanos, c.zone = cutFraction(text[clockSize:])
	offset := c.zone
	if bytes.HasSuffix(offset, []byte("]")) {
		offset, c.name, _ = bytes.Cut(offset[:len(offset)-1], []byte("["))
		if !isZoneName(c.name) {
			return c, false
		}
	}
	c.hasOffset = len(offset) > 0
	c.offset, ok = offsetOf(offset)
	return c, ok
}

// cutFraction reads the fraction with which text may begin. Digits beyond the ninth are cut.
func cutFraction(text []byte) (nanos int, rest []byte) {
	if len(text) < 2 || text[0] != '.' || !isDigit(text[1]) {
		return 0, text
	}
	rest = text[1:]
	for unit := int(time.Second) / 10; len(rest) > 0 && isDigit(rest[0]); unit /= 10 {
		nanos += unit * int(rest[0]-'0')
		rest = rest[1:]
	}
	return nanos, rest
}

func offsetOf(text []byte) (seconds int, ok bool) {
	if len(text) == 0 || string(text) == "Z" {
		return 0, true
	}
	seconds, ok = secondsOf(text[1:])
	if text[0] == '-' {
		return -seconds, ok
	}
	return seconds, ok && text[0] == '+'
}

// parseDateTime reads a datetime. It's naive, and in UTC, if the text has neither an offset nor a known zone.
func parseDateTime(text []byte) (t time.Time, isNaive bool, err error) {
	if len(text) <= dateSize || text[dateSize] != 'T' {
		return t, false, faultf("malformed datetime")
	}
	d, isDate := dateOf(text[:dateSize])
	c, isClock := clockOf(text[dateSize+1:])
	if !isDate || !isClock {
		return t, false, faultf("malformed datetime")
	}
	zone := location(c.name)
	if zone != nil && !c.hasOffset {
		return time.Date(d.Year, d.Month, d.Day, 0, 0, c.seconds, c.nanos, zone), false, nil
	}
	t = time.Unix(d.Time().Unix()+int64(c.seconds-c.offset), int64(c.nanos)).UTC()
	switch {
	case zone != nil:
		t = t.In(zone)
	case c.offset != 0:
		t = t.In(time.FixedZone("", c.offset))
	}
	return t, !c.hasOffset, nil
}

func appendTwoDigits(b []byte, n int) []byte {
	return append(b, '0'+byte(n/10), '0'+byte(n%10)) //nolint:gosec // n is below 100
}

func appendDate(b []byte, d Date) []byte {
	if min(d.Year, int(d.Month), d.Day) < 0 || max(d.Year/100, int(d.Month), d.Day) > 99 {
		return fmt.Appendf(b, "%04d-%02d-%02d", d.Year, d.Month, d.Day)
	}
	b = appendTwoDigits(appendTwoDigits(b, d.Year/100), d.Year%100)
	b = appendTwoDigits(append(b, '-'), int(d.Month))
	return appendTwoDigits(append(b, '-'), d.Day)
}

// appendClock writes a time of day. Its fraction has six digits where they are enough, as in Python.
func appendClock(b []byte, seconds, nanos int) []byte {
	b = appendTwoDigits(b, seconds/3600)
	b = appendTwoDigits(append(b, ':'), seconds/60%60)
	b = appendTwoDigits(append(b, ':'), seconds%60)
	if nanos == 0 {
		return b
	}
	micros := nanos / 1000
	b = appendTwoDigits(append(b, '.'), micros/10_000)
	b = appendTwoDigits(appendTwoDigits(b, micros/100%100), micros%100)
	if rest := nanos % 1000; rest != 0 {
		b = appendTwoDigits(append(b, '0'+byte(rest/100)), rest%100) //nolint:gosec // one digit
	}
	return b
}

func appendOffset(b []byte, offset int) []byte {
	sign := byte('+')
	if offset < 0 {
		sign, offset = '-', -offset
	}
	b = appendTwoDigits(append(b, sign), offset/3600)
	b = appendTwoDigits(append(b, ':'), offset/60%60)
	if offset%60 != 0 {
		b = appendTwoDigits(append(b, ':'), offset%60)
	}
	return b
}

// appendLocal writes the date and the time of day that t has at an offset.
func appendLocal(b []byte, t time.Time, offset int) ([]byte, error) {
	seconds := t.Unix() + int64(offset)
	year, month, day := time.Unix(seconds, 0).UTC().Date()
	b = appendDate(b, Date{year, month, day})
	return appendClock(append(b, 'T'), secondOfDay(seconds), t.Nanosecond()), checkYear(year)
}

func secondOfDay(seconds int64) int {
	return int((seconds%secondsPerDay + secondsPerDay) % secondsPerDay)
}

// appendDateTime writes a time as it travels, with the name of its zone.
func appendDateTime(b []byte, t time.Time) ([]byte, error) {
	_, offset := t.Zone()
	b, err := appendLocal(b, t, offset)
	b = appendOffset(b, offset)
	if name := t.Location().String(); strings.IndexByte(name, '/') >= 0 && isZoneName(name) {
		b = append(append(append(b, '['), name...), ']')
	}
	return b, err
}
