package config

import (
	"errors"
	"fmt"
	"strings"

	"github.com/snakepit-go/snakepit/internal/safetext"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Fault is one thing that's wrong.
type Fault struct {
	Origin Origin // where the wrong value stands
	Key    string // the knob, such as "pools.ml.pool_size"; empty if the fault isn't about one key
	Text   string
}

// String is "snakepit.yaml:3: pool_size: what's wrong".
func (f Fault) String() string {
	text := f.Text
	if f.Key != "" {
		text = f.Key + ": " + text
	}
	if where := f.Origin.String(); f.Origin.Kind != FromDefault && where != f.Key {
		text = where + ": " + text
	}
	return text
}

// Faults are all things that are wrong with a configuration.
type Faults []Fault

// faultsError is the cause of what [Load] returns.
type faultsError struct{ all Faults }

// Error returns one line for each fault.
func (e *faultsError) Error() string {
	lines := make([]string, 0, len(e.all))
	for _, fault := range e.all {
		lines = append(lines, fault.String())
	}
	return strings.Join(lines, "\n")
}

// FaultsIn returns the faults in an error of [Load]. It returns nil for an error without faults.
func FaultsIn(err error) Faults {
	var e *faultsError
	if errors.As(err, &e) {
		return e.all
	}
	return nil
}

// asError returns one invalid_config that names all faults, or nil if there are no faults.
func asError(all Faults) error {
	if len(all) == 0 {
		return nil
	}
	cause := &faultsError{all}
	e := errdefs.Wrap(errdefs.InvalidConfig, cause, "configuration")
	e.Message = cause.Error()
	if len(all) > 1 {
		e.Message = fmt.Sprintf("%d things are wrong:\n  %s", len(all), strings.ReplaceAll(cause.Error(), "\n", "\n  "))
	}
	e.Path = all[0].Key
	e.Hint = "`snakepit help KNOB` explains a knob, and `snakepit config defaults` lists them all"
	return e
}

// maxFaults bounds the number of faults, and of warnings, that a reader keeps. A file that isn't a
// configuration has a fault in every line.
const maxFaults = 100

func (r *reader) fault(at Origin, key, format string, args ...any) {
	if len(r.faults) >= maxFaults {
		return
	}
	text := fmt.Sprintf(format, args...)
	r.faults = append(r.faults, Fault{at, safetext.HideCredentials(key), safetext.HideCredentials(text)})
}

// warn notes a warning about the value at an origin.
func (r *reader) warn(at Origin, key, format string, args ...any) {
	if len(r.odd) < maxFaults {
		r.odd = append(r.odd, Warning{at, safetext.HideCredentials(key), safetext.HideCredentials(fmt.Sprintf(format, args...))})
	}
}
