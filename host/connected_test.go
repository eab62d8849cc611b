package host_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// connectMCP offers a relay, and makes a call of its client in a session of the same name.
func (r *rig) connectMCP(name string) (disconnect func()) {
	disconnect, err := r.Offer(host.HostTool{Tool: driver.Tool{Name: toolhints.RelayPrefix + name}, Exposed: true, Func: says("")})
	if err != nil {
		r.Fatal(err)
	}
	r.must(driver.Request{Tool: "echo", Session: driver.SessionID(name), Metadata: map[string]string{toolhints.AddressKey: name + ",secret,,"}})
	return disconnect
}

func TestSessionOfAnMCPClientExpiresOnlyAfterItsConnection(t *testing.T) {
	inBubble(t, nil, func(r *rig) {
		r.connectMCP("stays")
		r.connectMCP("http.shared")
		kill := r.connectMCP("killed")
		time.Sleep(3 * time.Hour)
		r.fails(driver.Request{Tool: "echo", Session: "http.shared", MustExist: true}, errdefs.SessionExpired)
		kill()
		time.Sleep(58 * time.Minute)
		if left := r.sessionsOf(); len(left) != 2 {
			r.Errorf("within the time to live after the kill: %v", left)
		}
		time.Sleep(3 * time.Minute)
		r.fails(driver.Request{Tool: "echo", Session: "killed", MustExist: true}, errdefs.SessionExpired)
		r.must(driver.Request{Tool: "echo", Session: "stays", MustExist: true})
	})
}

func TestChosenTimeToLiveHoldsForAConnectedMCPClient(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.SessionTTL = time.Hour }, func(r *rig) {
		r.connectMCP("stays")
		time.Sleep(61 * time.Minute)
		r.fails(driver.Request{Tool: "echo", Session: "stays", MustExist: true}, errdefs.SessionExpired)
	})
}
