package logging

import (
	"fmt"
	"log/slog"
	"strconv"

	"github.com/hashicorp/go-hclog"
)

// attributes converts hclog's arguments, which are keys and values in turn. As in hclog, a
// value without a key gets the key EXTRA_VALUE_AT_END, and a stack trace needs none.
func attributes(args []any) []slog.Attr {
	attrs := make([]slog.Attr, 0, (len(args)+1)/2)
	for len(args) >= 2 {
		attrs = append(attrs, slog.Any(key(args[0]), value(args[1])))
		args = args[2:]
	}
	if len(args) == 0 {
		return attrs
	}
	if trace, ok := args[0].(hclog.CapturedStacktrace); ok {
		return append(attrs, slog.String("stacktrace", string(trace)))
	}
	return append(attrs, slog.Any(hclog.MissingKey, value(args[0])))
}

func key(k any) string {
	if text, ok := k.(string); ok {
		return text
	}
	return fmt.Sprint(k)
}

// value replaces hclog's wrappers, which say how a value is to be printed, by the text that
// hclog would print.
func value(v any) any {
	switch v := v.(type) {
	case hclog.Hex:
		return "0x" + strconv.FormatInt(int64(v), 16)
	case hclog.Octal:
		return "0" + strconv.FormatInt(int64(v), 8)
	case hclog.Binary:
		return "0b" + strconv.FormatInt(int64(v), 2)
	case hclog.Quote:
		return strconv.Quote(string(v))
	case hclog.Format:
		if format, ok := first(v).(string); ok {
			return fmt.Sprintf(format, v[1:]...)
		}
		return fmt.Sprint(v...)
	}
	return v
}

func first(all []any) any {
	if len(all) == 0 {
		return nil
	}
	return all[0]
}
