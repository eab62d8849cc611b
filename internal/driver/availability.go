package driver

import (
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Availability says what happens to a session when its node can't be reached.
type Availability string

// The availabilities.
const (
	// AvailabilityStrict lets another node own the session once the lease of its node has
	// ended. The session stays available, and at most one node owns it at any moment.
	AvailabilityStrict Availability = "strict"
	// AvailabilityLocal ties the session to its node for as long as the node is a member,
	// with a lease or without. No other node owns it meanwhile, so its calls there go on
	// when the node is cut off. Only changes of its state need the other nodes.
	AvailabilityLocal Availability = "local"
)

// Local reports whether the session stays on its node, with a lease or without.
func (s Session) Local() bool { return s.Availability == AvailabilityLocal }

// Validate fails with invalid_arguments for an unknown availability. The empty one is
// valid.
func (a Availability) Validate() error {
	switch a {
	case "", AvailabilityStrict, AvailabilityLocal:
		return nil
	}
	e := errdefs.New(errdefs.InvalidArguments, "availability %q is neither strict nor local", names.Cut(string(a)))
	e.Path = "availability"
	return e
}
