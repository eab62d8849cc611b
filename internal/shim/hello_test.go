//go:build linux

package shim_test

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/shim"
)

// A host that comes back and an adopter connect at the same time. One that is sent away takes the
// shim for dead, and ends the workers that the other has got.
func TestConnectionThatIsSlowWithItsHelloIsNotSentAwayForAFewOthers(t *testing.T) {
	t.Parallel()
	cfg := config(t)
	p := start(t, cfg)
	slow, err := new(net.Dialer).DialContext(t.Context(), "unix", p.Socket())
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	for range 6 {
		if _, err := shim.Attach(p.Socket(), cfg.Instance, cfg.Settings); !errors.As(err, new(*shim.AttachedError)) {
			t.Fatal(err)
		}
	}
	_ = slow.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
	if _, err := slow.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("it was sent away: %v", err)
	}
}
