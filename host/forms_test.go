package host_test

import (
	"context"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// hostWithForms has the tool current, which gives 1 and 2 as its two forms where it may, and the tool earlier, which gives only 1.
func hostWithForms(t *testing.T, allNodesReadThem bool) *host.Host {
	t.Helper()
	give := func(_ context.Context, c *drivertest.Call) ([]byte, error) {
		if c.Tool == "current" && c.Form == driver.FormBoth {
			return []byte("\xc7\x03\x18\x92\x01\x02"), nil
		}
		return []byte{1}, nil
	}
	const schema = `{"type": "object", "properties": {}}`
	h, err := host.New(host.Config{
		Pools: []pool.Config{{Name: "p", Size: 1, Command: driver.Command{Path: "fake"}}},
		Launcher: &drivertest.Launcher{Tools: []drivertest.Tool{
			{Tool: driver.Tool{Name: "current", OutputSchema: schema}, Run: give},
			{Tool: driver.Tool{Name: "earlier", OutputSchema: schema}, Run: give},
		}},
		KeepsBothForms: func() bool { return allNodesReadThem },
	})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = h.Run(t.Context()) })
	if err := h.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return h
}

func TestTokenGetsAnotherCallersResultOnlyInTheDeclaredForm(t *testing.T) {
	t.Parallel()
	const token = `{"kind":"token","name":"shop","role":"call"}`
	for _, c := range []struct {
		tool             string
		allNodesReadThem bool
		want             string
		reason           errdefs.Reason
	}{
		{"current", true, "\x02", ""},
		{"current", false, "", errdefs.PermissionDenied},
		{"earlier", true, "", errdefs.PermissionDenied},
	} {
		h := hostWithForms(t, c.allNodesReadThem)
		read := func(identity string) (string, error) {
			call, err := h.Open(t.Context(), driver.Request{Tool: c.tool, Payload: []byte{0x80}, CallID: "shop/a", Named: true, Identity: identity})
			if err != nil {
				return "", err
			}
			defer call.Close()
			m, err := calls.ReadResult(t.Context(), call, func(driver.Progress) {})
			return string(m.Payload), err
		}
		if got, err := read(""); got != "\x01" || err != nil {
			t.Errorf("%+v: the first caller gets %x, %v", c, got, err)
		}
		if got, err := read(token); got != c.want || errdefs.ReasonOf(err) != c.reason {
			t.Errorf("%+v: the token gets %x, %v", c, got, err)
		}
	}
}
