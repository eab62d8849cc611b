package arguments

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/config"
)

var withoutSeconds = regexp.MustCompile(`^(\d{2}:\d{2}) ?(Z|[+-]\d{2}:\d{2})?$`)

// spelledTime brings a date, a time or a duration into the form of its JSON Schema
// format (RFC 3339, ISO 8601). Texts of other formats stay as they are. So does a text that
// doesn't fit its format, which the worker refuses.
func spelledTime(text, format string) string {
	plain := strings.TrimSpace(text)
	switch format {
	case "date":
		return spelledDate(plain)
	case "time":
		return withSeconds(plain)
	case "date-time":
		day, clock, found := strings.Cut(strings.Replace(plain, "T", " ", 1), " ")
		if !found {
			return text
		}
		return spelledDate(day) + "T" + withSeconds(strings.TrimSpace(clock))
	case "duration":
		d, err := config.ParseDuration(plain)
		if err != nil {
			return text // it's PT5S, or the worker refuses it
		}
		sign := ""
		if d < 0 {
			sign = "-"
		}
		return sign + "PT" + strings.TrimPrefix(strconv.FormatFloat(d.Seconds(), 'f', -1, 64), "-") + "S"
	}
	return text
}

// spelledDate reads 2024-2-9 and 2024/02/09. Any other text stays as it is.
func spelledDate(text string) string {
	day, err := time.Parse("2006-1-2", strings.NewReplacer("/", "-", ".", "-").Replace(text))
	if err != nil {
		return text
	}
	return day.Format(time.DateOnly)
}

// withSeconds completes 12:30, whose zone may follow.
func withSeconds(clock string) string {
	return withoutSeconds.ReplaceAllString(clock, "$1:00$2")
}
