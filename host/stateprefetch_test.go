package host_test

import (
	"bytes"
	"context"
	"testing"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
)

// carrying is stateful with the tool carried, which gives the state that has come with its call.
func carrying(cfg *host.Config, l *drivertest.Launcher) {
	stateful(cfg, l)
	l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "carried"}, Run: func(_ context.Context, c *drivertest.Call) ([]byte, error) {
		return c.State, nil
	}})
}

func (r *rig) setKey(id driver.SessionID, key string, value []byte) {
	r.Helper()
	r.must(driver.Request{Tool: "set", Session: id, Payload: packed(r.T, map[string]any{"key": key, "value": value})})
}

func (r *rig) carried(id driver.SessionID) []byte {
	r.Helper()
	return r.must(driver.Request{Tool: "carried", Session: id})
}

func TestCallsCarryTheNewestStateOnceAToolHasReadIt(t *testing.T) {
	inBubble(t, carrying, func(r *rig) {
		r.setKey("a", "x", []byte("old"))
		if got := r.carried("a"); len(got) > 0 {
			r.Errorf("before any read a call carries %q", got)
		}
		r.must(driver.Request{Tool: "get", Session: "a"})
		r.setKey("a", "x", []byte("new"))
		if got, want := r.carried("a"), r.must(driver.Request{Tool: "get", Session: "a"}); !bytes.Equal(got, want) {
			r.Errorf("a call carries %q, and the state is %q", got, want)
		}
		for range 256 {
			r.carried("a")
		}
		if got := r.carried("a"); len(got) > 0 {
			r.Errorf("long after the last read a call carries %q", got)
		}
	})
}

func TestCallsCarryNoStateThatIsLargeOrThatOthersMayWrite(t *testing.T) {
	inBubble(t, carrying, func(r *rig) {
		r.must(driver.Request{Tool: "get", Session: "concurrent", Concurrent: true})
		r.must(driver.Request{Tool: "get", Session: "large"})
		r.setKey("large", "x", make([]byte, 4<<10))
		r.setKey("large", "y", make([]byte, 4<<10))
		for _, id := range []driver.SessionID{"concurrent", "large"} {
			if got := r.carried(id); len(got) > 0 {
				r.Errorf("a call of session %s carries %d bytes", id, len(got))
			}
		}
	})
}
