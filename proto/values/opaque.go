package values

import (
	"log/slog"
	"reflect"
)

// opaque writes a struct that shows nothing of what it holds as an empty map, as encoding/json
// does. The first value of each type logs a warning, since its data may have been meant to travel.
func (e *encoder) opaque(t reflect.Type) error {
	e.hid = true
	warned := &planOf(t).warned
	if !warned.Load() && warned.CompareAndSwap(false, true) {
		slog.Warn("snakepit: a value without exported data is sent as an empty map", //nolint:sloglint // encoding belongs to no host, so it has no logger
			"type", t.String(), "hint", `tag its field json:"-", or give the type a MarshalJSON or MarshalText`)
	}
	e.buf = appendMapLen(e.buf, 0)
	return nil
}

// isCode reports whether a value is a function or a channel, or points to one.
func isCode(v any) bool {
	if v == nil {
		return false
	}
	kind := pointedTo(reflect.TypeOf(v)).Kind()
	return kind == reflect.Func || kind == reflect.Chan
}
