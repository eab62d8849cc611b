package host_test

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// wantEcho checks who answers to the name echo, which a pool's tool and a host tool have.
func (r *rig) wantEcho(unnamed string) {
	r.Helper()
	for name, tt := range map[string]struct {
		req  driver.Request
		want string
	}{
		"a call that names no pool": {driver.Request{Tool: "echo", Payload: []byte("the pool's")}, unnamed},
		"a session's call":          {driver.Request{Tool: "echo", Session: "s", Payload: []byte("the pool's")}, unnamed},
		"a call that names it":      {driver.Request{Tool: "echo", Pool: "ml", Payload: []byte("the pool's")}, "the pool's"},
		"a worker's call":           {driver.Request{Tool: "ask", Payload: []byte("echo")}, "the host's"},
	} {
		if got := string(r.must(tt.req)); got != tt.want {
			r.Errorf("%s runs %q, want %q", name, got, tt.want)
		}
	}
}

func TestYieldingHostToolIsRefusedAPoolToolsName(t *testing.T) {
	inBubble(t, nil, func(r *rig) {
		if err := r.Ready(r.Context()); err != nil {
			r.Fatal(err)
		}
		for _, exposed := range []bool{true, false} {
			_, err := r.Offer(host.HostTool{Tool: driver.Tool{Name: "echo"}, Exposed: exposed, Yields: true, Func: says("the host's")})
			if e := r.wantReason(err, errdefs.Exists); !strings.Contains(e.Message, "pool ml") || !strings.Contains(e.Hint, "Override") {
				r.Errorf("%v", err)
			}
		}
		if got := string(r.must(driver.Request{Tool: "echo", Payload: []byte("the pool's")})); got != "the pool's" {
			r.Errorf("after the refusal: %q", got)
		}
		remove, err := r.Offer(host.HostTool{Tool: driver.Tool{Name: "echo"}, Exposed: true, Func: says("the host's")})
		if err != nil {
			r.Fatal(err)
		}
		r.wantEcho("the host's")
		var pools []string
		for _, tool := range r.Tools("") {
			if tool.Name == "echo" {
				pools = append(pools, tool.Pool)
			}
		}
		if d := cmp.Diff([]string{"", "ml"}, pools); d != "" {
			r.Errorf("pools with echo (-want +got):\n%s", d)
		}
		remove()
		if got := string(r.must(driver.Request{Tool: "echo", Payload: []byte("the pool's")})); got != "the pool's" {
			r.Errorf("after it was withdrawn: %q", got)
		}
	})
}

// offerYielding offers echo as a client's host tool is offered.
func (r *rig) offerYielding(returning bool) {
	r.Helper()
	if _, err := r.Offer(host.HostTool{Tool: driver.Tool{Name: "echo"}, Exposed: true, Yields: true, Returning: returning, Func: says("the host's")}); err != nil {
		r.Fatal(err)
	}
}

func TestYieldingHostToolComesBackThoughAPoolHasItsName(t *testing.T) {
	inBubble(t, nil, func(r *rig) {
		if err := r.Ready(r.Context()); err != nil {
			r.Fatal(err)
		}
		r.offerYielding(true)
		r.wantEcho("the pool's")
	})
}

func TestPoolThatGetsAHostToolsNameLaterKeepsItsCallers(t *testing.T) {
	var log bytes.Buffer
	change := func(c *host.Config, l *drivertest.Launcher) {
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log})
		l.OnLaunch = launchTakes(time.Second)
	}
	inBubble(t, change, func(r *rig) {
		r.offerYielding(false)
		if err := r.Ready(r.Context()); err != nil {
			r.Fatal(err)
		}
		r.wantEcho("the pool's")
		if err := r.stop(); err != nil {
			r.Error(err)
		}
		if n := strings.Count(log.String(), "host tool's name"); n != 1 || !strings.Contains(log.String(), "pool=ml") {
			r.Errorf("%d lines say so:\n%s", n, &log)
		}
	})
}

func TestHostToolServesANameThatSeveralPoolsHave(t *testing.T) {
	change := func(c *host.Config, l *drivertest.Launcher) {
		l.OnLaunch = launchTakes(time.Second)
		second := c.Pools[0]
		second.Name = "gpu"
		c.Pools = append(c.Pools, second)
	}
	inBubble(t, change, func(r *rig) {
		r.offerYielding(false)
		if err := r.Ready(r.Context()); err != nil {
			r.Fatal(err)
		}
		if got := string(r.must(driver.Request{Tool: "echo"})); got != "the host's" {
			r.Errorf("a call that names no pool runs %q", got)
		}
		r.must(driver.Request{Tool: "work", Pool: "gpu", Session: "s"})
		if got := string(r.must(driver.Request{Tool: "echo", Session: "s", Payload: []byte("the pool's")})); got != "the pool's" {
			r.Errorf("a call of a session of gpu runs %q", got)
		}
	})
}

func TestNodeWithoutTheToolFollowsTheSameRule(t *testing.T) {
	onlyOnTheSecond := func(id string, c *host.Config, l *drivertest.Launcher) {
		if id == "n2" {
			gpuElsewhere(id, c, l)
		}
	}
	bubbleOf(t, 3, onlyOnTheSecond, func(n *nodes) {
		for override, want := range map[bool]string{false: "", true: "the host's"} {
			remove, err := n.rigs["n3"].Offer(host.HostTool{
				Tool: driver.Tool{Name: "render"}, Exposed: true, Yields: !override,
				Func: func(context.Context, []byte) ([]byte, error) { return []byte("the host's"), nil },
			})
			if err != nil {
				n.Fatal(err)
			}
			time.Sleep(time.Second) // the catalogue is told
			if got := string(n.rigs["n1"].must(driver.Request{Tool: "render"})); got != want {
				n.Errorf("override %t: a call that names no pool runs %q, want %q", override, got, want)
			}
			remove()
		}
	})
}

func TestHostToolsAreListedAmongTheTools(t *testing.T) {
	inBubble(t, nil, func(r *rig) {
		r.offer("echo", true, says("the host's"))
		if err := r.Ready(r.Context()); err != nil {
			r.Fatal(err)
		}
		var got []string
		for _, tool := range r.Tools("") {
			if tool.Name == "echo" {
				got = append(got, tool.Pool)
			}
		}
		if d := cmp.Diff([]string{"", "ml"}, got); d != "" {
			r.Errorf("pools with echo (-want +got):\n%s", d)
		}
		if got := r.must(driver.Request{Tool: "echo"}); string(got) != "the host's" {
			r.Errorf("an unnamed pool gives %q", got)
		}
		if got := r.must(driver.Request{Tool: "echo", Pool: "ml", Payload: []byte("x")}); string(got) != "x" {
			r.Errorf("pool ml gives %q", got)
		}
	})
}
