package hardware

import (
	"encoding/json"
	"strings"
)

// UUIDs is a list of UUIDs, separated by spaces, so that it can be compared, unlike a slice. In JSON
// it's an array.
type UUIDs string //nolint:recvcheck // encoding/json needs both kinds of receiver

// All gives the UUIDs one by one.
func (u UUIDs) All() []string { return strings.Fields(string(u)) }

// MarshalJSON implements [json.Marshaler].
func (u UUIDs) MarshalJSON() ([]byte, error) { return json.Marshal(append([]string{}, u.All()...)) }

// UnmarshalJSON implements [json.Unmarshaler].
func (u *UUIDs) UnmarshalJSON(text []byte) error {
	var all []string
	err := json.Unmarshal(text, &all)
	*u = UUIDs(strings.Join(all, " "))
	return err
}
