package host_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/cells"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/values"
)

// cellTerms is what a cell was given.
type cellTerms struct {
	Time        time.Duration
	Limit       string
	IsUnmetered bool
}

// interpreter makes the pool one of builtin:interpreter with default knobs. Its cells return their cellTerms.
func interpreter(c *host.Config, l *drivertest.Launcher) {
	c.StreamTimeout, c.DefaultCallTimeout = 15*time.Minute, true
	c.Pools[0].Interpreter, c.Pools[0].DefaultCPUTime = true, true
	l.Tools = append(l.Tools, drivertest.Tool{
		Tool: driver.Tool{Name: cells.Tool, Description: "Runs.", InputSchema: `{"x-snakepit": {"cell": true}}`},
		Run: func(_ context.Context, c *drivertest.Call) ([]byte, error) {
			return values.Encode(cellTerms{time.Until(c.Deadline).Round(time.Second), c.Metadata[cells.LimitKey], c.Metadata[cells.UnmeteredKey] != ""})
		},
	})
}

func (r *rig) wantTerms(ctx context.Context, req driver.Request, timeout any, want cellTerms) {
	r.Helper()
	req.Tool = cells.Tool
	req.Payload, _ = values.Encode(map[string]any{"code": "1", "timeout": timeout})
	var got cellTerms
	result, err := r.do(ctx, req)
	if err != nil || values.Decode(result, &got) != nil || got != want {
		r.Errorf("timeout=%v: %+v, %v; want %+v", timeout, got, err, want)
	}
}

func TestCellGetsTheTimeThatItAsksFor(t *testing.T) {
	inBubble(t, interpreter, func(r *rig) {
		for timeout, want := range map[any]cellTerms{
			120:   {150 * time.Second, "default", true},
			60.0:  {90 * time.Second, "default", true},
			1e300: {15 * time.Minute, "stream_timeout", true},
			nil:   {30 * time.Second, "default", false},
			-1:    {30 * time.Second, "default", false},
			"1h":  {30 * time.Second, "default", false},
		} {
			r.wantTerms(r.Context(), driver.Request{}, timeout, want)
		}
		r.wantTerms(r.Context(), driver.Request{Session: "ann", CallID: "a", Named: true}, 120, cellTerms{150 * time.Second, "default", true})
		r.wantTerms(r.Context(), driver.Request{Stream: true}, nil, cellTerms{15 * time.Minute, "stream_timeout", false})
		ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
		defer cancel()
		r.wantTerms(ctx, driver.Request{}, 120, cellTerms{time.Minute, "", true})
		long, cancel := context.WithTimeout(r.Context(), time.Hour)
		defer cancel()
		r.wantTerms(long, driver.Request{}, 3000, cellTerms{time.Hour, "", false})
	})
}

func TestChosenLimitsHoldForACell(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		interpreter(c, l)
		c.DefaultCallTimeout, c.Pools[0].DefaultCPUTime = false, false
	}, func(r *rig) {
		req := driver.Request{Metadata: map[string]string{cells.UnmeteredKey: "1"}}
		r.wantTerms(r.Context(), req, 120, cellTerms{30 * time.Second, "call_timeout", false})
	})
}

func TestToolRunOfAnotherAdapterKeepsItsDeadline(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		interpreter(c, l)
		c.Pools[0].Interpreter = false
	}, func(r *rig) {
		r.wantTerms(r.Context(), driver.Request{}, 120, cellTerms{Time: 30 * time.Second})
	})
}

func TestForwardedCellGetsItsTimeFromNodesWithOtherDescriptions(t *testing.T) {
	bubbleOf(t, 3, func(id string, c *host.Config, l *drivertest.Launcher) {
		interpreter(c, l)
		l.Tools[len(l.Tools)-1].Description += " On " + id
		if id == "n1" {
			c.Pools = nil
		}
	}, func(n *nodes) {
		time.Sleep(5 * time.Second)
		r := n.rigs["n1"]
		for _, session := range []driver.SessionID{"", "", "ann", "ann"} {
			r.wantTerms(r.Context(), driver.Request{Session: session}, 120, cellTerms{150 * time.Second, "default", true})
		}
	})
}

func TestDescriptionOfRunNamesTheTimeLimitsAndTheAllowedHostTools(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		interpreter(c, l)
		c.Pools[0].HostTools, c.Pools[0].Settings.Sandbox = []string{"se*"}, sandbox.Policy{CPUSeconds: 60}.String()
	}, func(r *rig) {
		r.ready()
		r.offer("search", true, says(""))
		r.offer("secret", false, says(""))
		r.offer("other", true, says(""))
		const want = "Runs.\n\nA cell is stopped after about 30 s, unless its `timeout` asks for more, up to 900 s. " +
			"Without a `timeout` it may use 60 s of CPU time. The tools for `host.NAME` are: search."
		var got []string
		for _, tool := range r.Tools("") {
			if strings.Contains(tool.Description, "cell") {
				got = append(got, tool.Description)
			}
		}
		if len(got) != 1 || got[0] != want {
			r.Errorf("%q", got)
		}
	})
}
