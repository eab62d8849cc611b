// Package cells has what the host knows of the tool by which builtin:interpreter runs a cell. proto/SANDBOX.md
// describes the metadata.
package cells

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Tool is the tool's name.
const Tool = "run"

// The metadata of its calls.
const (
	// LimitKey says where a deadline that the caller hasn't given comes from: the name of a knob, or DefaultLimit.
	LimitKey = "snakepit-limit"
	// UnmeteredKey is set if sandbox_cpu_time doesn't apply to the cell.
	UnmeteredKey = "snakepit-unmetered"
)

// DefaultLimit stands for a call_timeout that the operator hasn't set.
const DefaultLimit = "default"

// AskedTime returns the argument timeout of a call of Tool, or zero if that isn't a positive number.
func AskedTime(r driver.Request) time.Duration {
	const mostSeconds = 100 * 365 * 24 * 60 * 60
	var args struct {
		Timeout float64 `json:"timeout"`
	}
	if values.Decode(r.Joined().Payload, &args) == nil && args.Timeout > 0 {
		return time.Duration(min(args.Timeout, mostSeconds) * float64(time.Second))
	}
	return 0
}
