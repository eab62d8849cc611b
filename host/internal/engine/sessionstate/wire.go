package sessionstate

import (
	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxStateCall is above the size of the largest change of a state.
const maxStateCall = 512 << 10

// Encode returns the result of driver.StateGet.
func Encode(state map[string]driver.StateValue) ([]byte, error) {
	type value struct {
		_msgpack struct{} `msgpack:",as_array"` //nolint:unused // read by the encoder

		Bytes   []byte
		Version uint64
	}
	out := make(map[string]value, len(state))
	for key, v := range state {
		out[key] = value{Bytes: v.Bytes, Version: v.Version}
	}
	return msgpack.Marshal(out)
}

// DecodeChanges reads the arguments of driver.StateSet. In a concurrent session, a change without an expected version
// expects the version that its call has read. In any other session, only the same call can have written the key since.
func DecodeChanges(args []byte, isConcurrent bool) ([]driver.StateChange, error) {
	if len(args) > maxStateCall {
		return nil, errdefs.New(errdefs.PayloadTooLarge, "%d bytes of changes; at most %d", len(args), maxStateCall)
	}
	var in struct {
		Changes []struct {
			Key      string  `msgpack:"key"`
			Value    []byte  `msgpack:"value"`    // nil: delete the key
			Expected *uint64 `msgpack:"expected"` // nil: any version
			Read     *uint64 `msgpack:"read"`     // nil: the call hasn't read the key
		} `msgpack:"changes"`
	}
	if err := msgpack.Unmarshal(args, &in); err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidArguments, err, "the changes of a state can't be read")
	}
	changes := make([]driver.StateChange, 0, len(in.Changes))
	for _, c := range in.Changes {
		if c.Key == driver.UnsavedKey {
			return nil, errdefs.New(errdefs.InvalidArguments, "the key %q of a state is the host's own; nothing was written", c.Key)
		}
		if c.Expected == nil && isConcurrent {
			c.Expected = c.Read
		}
		change := driver.StateChange{Key: c.Key, Value: c.Value, Delete: c.Value == nil}
		if c.Expected != nil {
			change.Compare = true
			change.Expected = *c.Expected
		}
		changes = append(changes, change)
	}
	return changes, nil
}
