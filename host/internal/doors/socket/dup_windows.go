package socket

import (
	"errors"
	"net"
	"os"
)

// Dup returns a copy of a listener's descriptor. Closing the listener doesn't
// remove its socket from then on. The listener's own File isn't used: passing that to a
// process makes both descriptors blocking, and then an Accept can't be interrupted.
func Dup(net.Listener) (*os.File, error) {
	return nil, errors.New("a listener can't be handed over on Windows")
}
