//go:build !snakepit_nomcp

package cli

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const mcpBuildTime = 5 * time.Minute

// connectDuringBuild runs `snakepit mcp` with a host whose build ends with failure, which may be nil.
func connectDuringBuild(t *testing.T, revision string, failure error) (_ *mcp.ClientSession, ended <-chan outcome) {
	t.Helper()
	requests, clientOut := io.Pipe()
	clientIn, answers := io.Pipe()
	p, stderr := bareProgram()
	p.stdin, p.stdout = requests, answers
	p.launch = func(ctx context.Context, _ backend.LaunchOptions) (backend.LocalHost, error) {
		defer envbuilder.ObserverOf(ctx)("default")()
		time.Sleep(mcpBuildTime)
		return &fakeHost{tools: fixedTools()}, failure
	}
	outcomes := make(chan outcome, 1)
	go func() {
		defer answers.Close()
		code := p.run(t.Context(), []string{"mcp", "builtin:interpreter"})
		outcomes <- outcome{code: code, stderr: stderr.String()}
	}()
	began := time.Now()
	transport := &mcp.IOTransport{Reader: clientIn, Writer: clientOut}
	c, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(t.Context(), transport, &mcp.ClientSessionOptions{ProtocolVersion: revision})
	if err != nil || time.Since(began) > 0 {
		t.Fatalf("connect, after %s: %v", time.Since(began), err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c, outcomes
}

func TestMCPClientIsGreetedDuringABuildAndItsListWaits(t *testing.T) {
	t.Parallel()
	for _, revision := range []string{"2025-11-25", "2026-07-28"} {
		synctest.Test(t, func(t *testing.T) {
			c, ended := connectDuringBuild(t, revision, nil)
			if list, err := c.ListTools(t.Context(), nil); err != nil || len(list.Tools) != len(fixedTools()) {
				t.Errorf("%s lists %+v, %v", revision, list, err)
			}
			_ = c.Close()
			if o := <-ended; o.code != 0 {
				t.Errorf("%+v", o)
			}
		})
	}
}

func TestMCPClientIsGreetedWhileWorkersStartAndHearsOfNoChangedList(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		requests, clientOut := io.Pipe()
		clientIn, answers := io.Pipe()
		p, _ := bareProgram()
		p.stdin, p.stdout = requests, answers
		p.launch = func(context.Context, backend.LaunchOptions) (backend.LocalHost, error) {
			time.Sleep(time.Minute)
			return &fakeHost{tools: fixedTools()}, nil
		}
		var running sync.WaitGroup
		defer running.Wait()
		running.Go(func() {
			defer answers.Close()
			p.run(t.Context(), []string{"mcp", "builtin:interpreter"})
		})
		options := &mcp.ClientOptions{ToolListChangedHandler: func(context.Context, *mcp.ToolListChangedRequest) { t.Error("the list has changed") }}
		began, transport := time.Now(), &mcp.IOTransport{Reader: clientIn, Writer: clientOut}
		c, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, options).Connect(t.Context(), transport, &mcp.ClientSessionOptions{ProtocolVersion: "2025-11-25"})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if waited := time.Since(began); waited >= 2*time.Second {
			t.Errorf("initialize took %s", waited)
		}
		if list, err := c.ListTools(t.Context(), nil); err != nil || len(list.Tools) != len(fixedTools()) {
			t.Errorf("it lists %+v, %v", list, err)
		}
		time.Sleep(time.Minute)
	})
}

func TestFailedBuildIsToldToTheMCPClientAndEndsTheCommand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failure := errdefs.New(errdefs.StartFailed, "there is no package pandsa")
		c, ended := connectDuringBuild(t, "2025-11-25", failure)
		if _, err := c.CallTool(t.Context(), &mcp.CallToolParams{Name: "run"}); err == nil || !strings.Contains(err.Error(), "pandsa") {
			t.Errorf("the client gets %v", err)
		}
		if o := <-ended; o.code == 0 || !strings.Contains(o.stderr, "pandsa") {
			t.Errorf("%+v", o)
		}
	})
}
