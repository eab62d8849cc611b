package output

import (
	"fmt"
	"strconv"
	"time"
)

// SpanOf is a time in seconds; empty where there was none.
func SpanOf(count uint64, s float64) string {
	if count == 0 {
		return ""
	}
	return Span(s)
}

// Span is a time with two or three digits and its unit.
func Span(s float64) string {
	switch {
	case s <= 0:
		return "0s"
	case s < 1e-3:
		return fmt.Sprintf("%.0fµs", s*1e6)
	case s < 10e-3:
		return fmt.Sprintf("%.1fms", s*1e3)
	case s < 1:
		return fmt.Sprintf("%.0fms", s*1e3)
	case s < 10:
		return fmt.Sprintf("%.1fs", s)
	case s < 120:
		return fmt.Sprintf("%.0fs", s)
	case s < 2*3600:
		return fmt.Sprintf("%.0fm", s/60)
	case s < 48*3600:
		return fmt.Sprintf("%.0fh", s/3600)
	}
	return fmt.Sprintf("%.0fd", s/(24*3600))
}

// Bytes is a size for people.
func Bytes(n uint64) string {
	switch {
	case n == 0:
		return ""
	case n < 1<<20:
		return fmt.Sprintf("%.0f KiB", float64(n)/(1<<10))
	case n < 1<<30:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	default:
		return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
	}
}

// Ago is how long since t, for people.
func Ago(t, now time.Time) string {
	if t.IsZero() {
		return ""
	}
	switch d := max(now.Sub(t), 0); {
	case d < time.Minute:
		return fmt.Sprintf("%ds ago", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm ago", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh ago", int(d.Hours()))
	default:
		return fmt.Sprintf("%dd ago", int(d.Hours()/24))
	}
}

// Age is the time from since until now; empty where since is zero.
func Age(since, now time.Time) string {
	if since.IsZero() {
		return ""
	}
	age := max(now.Sub(since), 0)
	if age < time.Minute {
		return strconv.Itoa(int(age.Seconds())) + "s"
	}
	return Span(age.Seconds())
}
