package fsm

import (
	"maps"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The limits of one session's state. They're part of the rules, so all nodes have the same limits.
const (
	maxKeys       = 64
	maxValue      = 4 << 10
	maxStateBytes = 64 << 10 // of keys and values
)

// Value is what a key of a session's state has. It never changes.
type Value = driver.StateValue

func (s *state) setState(c *snakepitv1.SetState, at position) Outcome {
	known, err := s.find(driver.SessionID(c.GetId()))
	if err != nil {
		return refused(err)
	}
	if known.Epoch != c.GetEpoch() {
		return refused(errdefs.Of(driver.EpochFenced(known.ID, known.Epoch, c.GetEpoch())))
	}
	values, err := s.changed(known.Values, c.GetChanges(), at.epoch)
	if err != nil {
		return refused(err)
	}
	row := *known
	row.Values = values
	s.sessions[row.ID] = &row
	return Outcome{Version: at.epoch}
}

// WithUnsavedMark returns a session's row with driver.UnsavedKey, for a backup.
func WithUnsavedMark(row *Session) *Session {
	mark, marked := driver.UnsavedMark(), *row
	marked.Values = map[string]Value{mark.Key: {Bytes: mark.Value, Version: row.Epoch}}
	maps.Copy(marked.Values, row.Values)
	return &marked
}

// changed is a session's state after changes. All of them are made, or none.
func (s *state) changed(values map[string]Value, changes []*snakepitv1.StateChange, version uint64) (map[string]Value, *errdefs.Error) {
	next := maps.Clone(values)
	if next == nil {
		next = map[string]Value{}
	}
	seen := map[string]bool{}
	for _, c := range changes {
		if seen[c.GetKey()] {
			return nil, errdefs.New(errdefs.InvalidArguments, "key %q is changed twice", names.Cut(c.GetKey()))
		}
		seen[c.GetKey()] = true
		if had := next[c.GetKey()].Version; c.Expected != nil && had != c.GetExpected() {
			return nil, errdefs.New(errdefs.Conflict, "key %q is at version %d, not %d", names.Cut(c.GetKey()), had, c.GetExpected())
		}
		if c.Value == nil {
			delete(next, c.GetKey())
			continue
		}
		if len(c.GetKey()) == 0 || len(c.GetKey()) > names.MaxID || len(c.GetValue()) > maxValue {
			return nil, errdefs.New(errdefs.PayloadTooLarge, "a key of %d bytes with %d, where %d and %d are the limits", len(c.GetKey()), len(c.GetValue()), names.MaxID, maxValue)
		}
		next[c.GetKey()] = Value{Bytes: c.GetValue(), Version: version}
	}
	if s.level() < replicated.FormRules { // A node of an earlier version counts the mark, and all nodes must decide alike.
		return next, checkSize(next)
	}
	return next, checkSize(driver.StateForTools(next))
}

func checkSize(values map[string]Value) *errdefs.Error {
	size := 0
	for key, v := range values {
		size += len(key) + len(v.Bytes)
	}
	if len(values) > maxKeys || size > maxStateBytes {
		return errdefs.New(errdefs.PayloadTooLarge, "a session's state of %d keys and %d bytes, where %d and %d are the limits", len(values), size, maxKeys, maxStateBytes)
	}
	return nil
}

// ChangesToWire checks the changes of a session's state and writes them as a command has
// them.
func ChangesToWire(changes []driver.StateChange) ([]*snakepitv1.StateChange, error) {
	if len(changes) == 0 || len(changes) > maxKeys {
		return nil, errdefs.New(errdefs.InvalidArguments, "%d changes, which aren't 1 to %d", len(changes), maxKeys)
	}
	wire := make([]*snakepitv1.StateChange, 0, len(changes))
	for _, c := range changes {
		if !utf8.ValidString(c.Key) || c.Key == "" || len(c.Key) > names.MaxID {
			return nil, errdefs.New(errdefs.InvalidArguments, "a key isn't 1 to %d bytes of UTF-8", names.MaxID)
		}
		if len(c.Value) > maxValue {
			return nil, errdefs.New(errdefs.PayloadTooLarge, "key %q has a value of %d bytes, and %d is the limit", names.Cut(c.Key), len(c.Value), maxValue)
		}
		w := &snakepitv1.StateChange{Key: c.Key}
		if !c.Delete {
			w.Value = append([]byte{}, c.Value...)
		}
		if c.Compare {
			w.Expected = new(c.Expected)
		}
		wire = append(wire, w)
	}
	return wire, nil
}
