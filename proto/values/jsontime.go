package values

import (
	"strings"
	"time"
)

// JSON Schema's formats date-time and time are those of RFC 3339, which has no names of zones, and no seconds in an offset.

// appendRFC3339 writes the instant t.
func appendRFC3339(b []byte, t time.Time) ([]byte, error) {
	_, offset := t.Zone()
	if offset%60 != 0 {
		offset = inWholeMinutes(offset, t.Year() == 9999)
	}
	b, err := appendLocal(b, t, offset)
	return appendJSONOffset(b, offset), err
}

// appendJSONOffset writes UTC as Z, which pydantic does too where a worker writes the JSON.
func appendJSONOffset(b []byte, offset int) []byte {
	if offset == 0 {
		return append(b, 'Z')
	}
	return appendOffset(b, offset)
}

// inWholeMinutes rounds an offset up, which moves the time of day forward and so keeps Python's first datetime in the year 1.
// It rounds down for a time that is late, and for an offset that would become a whole day.
func inWholeMinutes(offset int, isLate bool) int {
	down := offset - (offset%60+60)%60
	if down == offset || (isLate && down > -secondsPerDay) || down+60 == secondsPerDay {
		return down
	}
	return down + 60
}

// MarshalJSON is what ToJSON gives.
func (c Clock) MarshalJSON() ([]byte, error) { return appendJSON(nil, c) }

// rfc3339 is String without the name of a zone. With nothing but a name, a time of day has no offset.
func (c Clock) rfc3339() string {
	c.Zone, _, _ = strings.Cut(c.Zone, "[")
	offset, ok := offsetOf([]byte(c.Zone))
	if !ok || c.Zone == "" {
		return c.String()
	}
	whole := inWholeMinutes(offset, false)
	c.Second, c.Zone = c.Second+whole-offset, string(appendJSONOffset(nil, whole))
	return c.String()
}
