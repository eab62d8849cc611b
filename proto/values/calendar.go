package values

import (
	"bytes"
	"encoding/binary"
	"math"
	"time"
)

// NaiveTime is a datetime without a zone. Its Time is in UTC, which means nothing.
type NaiveTime struct { //nolint:recvcheck // only reading text changes it
	Time time.Time
}

// String is like 2024-02-29T12:30:00.5, without an offset.
func (n NaiveTime) String() string { return string(n.append(nil)) }

func (n NaiveTime) append(b []byte) []byte {
	_, offset := n.Time.Zone()
	text, err := appendLocal(b, n.Time, offset)
	switch {
	case err != nil:
		return n.Time.AppendFormat(b, localLayout+".999999999")
	case n.Time.Nanosecond() != 0:
		return bytes.TrimRight(text, "0")
	}
	return text
}

// MarshalText is String.
func (n NaiveTime) MarshalText() ([]byte, error) { return []byte(n.String()), nil }

// UnmarshalText reads what MarshalText writes.
func (n *NaiveTime) UnmarshalText(text []byte) (err error) {
	n.Time, err = time.Parse(localLayout, string(text))
	return err
}

// Date is a calendar date.
type Date struct { //nolint:recvcheck // only reading text changes it
	Year  int
	Month time.Month
	Day   int
}

// Time is midnight UTC of the date.
func (d Date) Time() time.Time { return time.Date(d.Year, d.Month, d.Day, 0, 0, 0, 0, time.UTC) }

// String is like 2024-02-29.
func (d Date) String() string { return string(appendDate(nil, d)) }

// MarshalText is String.
func (d Date) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText reads what MarshalText writes.
func (d *Date) UnmarshalText(text []byte) (err error) {
	*d, err = parseDate(text)
	return err
}

// Clock is a time of day.
type Clock struct { //nolint:recvcheck // only reading text changes it
	Hour, Minute, Second, Nanosecond int
	Zone                             string // "+01:00", "[Europe/Berlin]", or empty
}

// String is like 12:30:00.5+01:00.
func (c Clock) String() string {
	t := time.Date(2000, 1, 1, c.Hour, c.Minute, c.Second, c.Nanosecond, time.UTC)
	return string(appendClock(nil, secondOfDay(t.Unix()), t.Nanosecond())) + c.Zone
}

// MarshalText is String.
func (c Clock) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText reads what MarshalText writes.
func (c *Clock) UnmarshalText(text []byte) (err error) {
	*c, err = parseClock(text)
	return err
}

const localLayout = "2006-01-02T15:04:05"

func checkYear(year int) error {
	if year < 1 || year > 9999 {
		return faultf("year %d is outside 1 to 9999", year)
	}
	return nil
}

// parseTime gives a time.Time, or a NaiveTime where the text has neither offset
// nor zone.
func parseTime(text []byte) (any, error) {
	t, isNaive, err := parseDateTime(text)
	if isNaive {
		return NaiveTime{t}, nil
	}
	return t, err
}

func parseDate(text []byte) (Date, error) {
	d, ok := dateOf(text)
	if !ok {
		return Date{}, faultf("malformed date")
	}
	return d, nil
}

func parseClock(text []byte) (Clock, error) {
	c, ok := clockOf(text)
	if !ok {
		return Clock{}, faultf("malformed time")
	}
	return Clock{c.seconds / 3600, c.seconds / 60 % 60, c.seconds % 60, c.nanos, string(c.zone)}, nil
}

const secondsPerDay = 24 * 60 * 60

func appendDuration(b []byte, d time.Duration) []byte {
	seconds, nanos := int64(d/time.Second), int64(d%time.Second)
	if nanos < 0 {
		seconds, nanos = seconds-1, nanos+int64(time.Second)
	}
	days, rest := seconds/secondsPerDay, seconds%secondsPerDay
	if rest < 0 {
		days, rest = days-1, rest+secondsPerDay
	}
	b = binary.BigEndian.AppendUint32(b, uint32(days))     //nolint:gosec // at most 106,752 either way
	b = binary.BigEndian.AppendUint32(b, uint32(rest))     //nolint:gosec // below 86,400
	return binary.BigEndian.AppendUint32(b, uint32(nanos)) //nolint:gosec // below 1e9
}

// parseDuration reports false where the time is too long for a time.Duration.
func parseDuration(data []byte) (d time.Duration, fits bool, err error) {
	if len(data) != 12 {
		return 0, false, faultf("malformed timedelta")
	}
	days := int64(int32(binary.BigEndian.Uint32(data))) //nolint:gosec // two's complement
	rest, nanos := binary.BigEndian.Uint32(data[4:]), binary.BigEndian.Uint32(data[8:])
	if rest >= secondsPerDay || nanos >= uint32(time.Second) {
		return 0, false, faultf("malformed timedelta")
	}
	seconds := days*secondsPerDay + int64(rest)
	const most = math.MaxInt64/int64(time.Second) - 1
	if seconds > most || seconds < -most {
		return 0, false, nil
	}
	return time.Duration(seconds)*time.Second + time.Duration(nanos), true, nil
}
