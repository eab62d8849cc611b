package identity

import (
	"encoding/json"
	"strings"
)

// The values of Caller.Kind.
const (
	Token       = "token"       // a secret of `snakepit token create`, or a browser that has signed in
	Certificate = "certificate" // a client certificate at the HTTP port
	JWT         = "jwt"
	Cluster     = "cluster" // a client at the cluster's port
	User        = "user"    // another user of the machine, at a Unix socket
)

// Encoded callers that have only a kind.
const (
	// Local is the host's own program, or its user at a Unix socket. It's empty so that such calls carry nothing.
	Local = ""
	// Host is the caller of hooks.
	Host = `{"kind":"host"}`
	// Unknown stands for a caller that the host can't identify, such as one at a socket whose user the system doesn't tell.
	Unknown = `{"kind":"unknown"}`
)

// Console is the name of a browser that has signed in by the address which the host has printed. No token has it.
const Console = "(console)"

// MaxSize bounds an encoded caller, so that it fits into a frame beside the largest payload.
const MaxSize = 24 << 10

// Caller is who has made a call.
type Caller struct {
	Kind    string          `json:"kind"`
	Name    string          `json:"name,omitempty"` // of the token, certificate or user; of a JWT, its subject
	Role    string          `json:"role,omitempty"`
	Issuer  string          `json:"issuer,omitempty"`
	Address string          `json:"address,omitempty"` // an IP address
	Claims  json.RawMessage `json:"claims,omitempty"`
}

// Encode returns the value for driver.Request.Identity. A caller whose claims aren't JSON is [Unknown].
func (c Caller) Encode() string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if encoder.Encode(c) != nil {
		return Unknown
	}
	return strings.ToValidUTF8(strings.TrimSpace(text.String()), "\uFFFD")
}

// Decode is the inverse of Encode. [Local] gives the zero Caller.
func Decode(encoded string) (c Caller) {
	_ = json.Unmarshal([]byte(encoded), &c) // Local is empty.
	return c
}

// HasRole reports whether the caller has come by the HTTP port, as with a token or a JWT.
func (c Caller) HasRole() bool { return c.Role != "" }
