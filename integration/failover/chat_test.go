//go:build integration && linux

package failover_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// chatKept is how many lines the manual's Chat keeps.
const chatKept = 20

// manualsChat writes the class Chat of docs/sessions.md into a file, without the test
// that follows it there.
func manualsChat(t *testing.T, dir string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "sessions.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range strings.Split(string(page), "```python\n")[1:] {
		source, _, _ := strings.Cut(block, "\n```")
		source, _, _ = strings.Cut(source, "\nwith Harness(")
		if !strings.Contains(source, "\nclass Chat(Adapter):") {
			continue
		}
		file := filepath.Join(dir, "chat.py")
		if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		return file + ":Chat"
	}
	t.Fatal("the manual has no Chat")
	return ""
}

// callChat says 1, 2, 3 and so on. An answer that lacks an earlier line is an error. Each
// call may run again, so a line may be there twice.
func callChat(ctx context.Context, c *client.Client, o order, user string, out *printer) {
	for n := 1; ctx.Err() == nil; {
		a := answer{Session: user, N: n, Begin: bootTime()}
		var lines []string
		err := c.Call(ctx, "say", map[string]any{"text": strconv.Itoa(n)}, &lines, snakepit.Session(user), snakepit.Timeout(o.Timeout), snakepit.Idempotent())
		a.End = bootTime()
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			err = forgotten(lines, n)
			n++
		}
		if err != nil {
			a.failed(err)
		}
		out.print(a)
		pause(ctx, o.Pause)
	}
}

func forgotten(lines []string, last int) error {
	kept := slices.Compact(slices.Clone(lines))
	first := last - len(kept) + 1
	whole := first == 1 || len(lines) == chatKept
	for i, line := range kept {
		whole = whole && line == strconv.Itoa(first+i)
	}
	if !whole {
		return fmt.Errorf("after line %d the session has %q", last, lines)
	}
	return nil
}

// chat is a cluster whose users talk to the manual's Chat.
type chat struct {
	*site
	load  *load
	users int
}

// talksOn waits until each user has had a few more answers.
func (c *chat) talksOn(after string) {
	c.t.Helper()
	const more = 5
	from := bootTime()
	c.eventually("answers for all users after "+after, func() bool {
		counts := map[string]int{}
		for _, a := range c.load.seen() {
			if a.Reason == "" && a.Begin > from && a.Session != "" {
				counts[a.Session]++
			}
		}
		enough := 0
		for _, n := range counts {
			if n >= more {
				enough++
			}
		}
		return enough == c.users
	})
}

// killHome ends the process of a worker that has sessions.
func (c *chat) killHome() {
	c.t.Helper()
	for _, n := range c.nodes {
		var workers []struct {
			PID      int `json:"pid"`
			Sessions int `json:"session_count"`
		}
		if err := json.Unmarshal([]byte(n.tool("workers", "-o", "json")), &workers); err != nil {
			c.t.Fatal(err)
		}
		for _, w := range workers {
			if w.Sessions == 0 {
				continue
			}
			id, err := proc.Identify(w.PID)
			if err != nil {
				c.t.Fatal(err)
			}
			held, err := census.Hold(id)
			if err != nil {
				c.t.Fatal(err)
			}
			defer held.Close()
			held.Signal(unix.SIGKILL)
			return
		}
	}
	c.t.Fatal("no worker has a session")
}

func TestManualsChatForgetsNothing(t *testing.T) {
	slow.System(t)
	s := newSite(t)
	s.adapter = manualsChat(t, s.dir)
	s.start()
	o := order{Hosts: s.hosts(), TLS: s.clientTLS(), Chat: true, Sessions: 8, Prefix: "user", Pause: 50 * time.Millisecond, Timeout: patience}
	c := &chat{site: s, load: startLoad(t, s.lan, o), users: o.Sessions}
	c.talksOn("the start")
	for _, n := range s.nodes {
		n.tool("reload")
	}
	c.talksOn("a reload of all workers")
	c.killHome()
	c.talksOn("the death of a worker")
	s.other(s.leader()).kill()
	c.talksOn("the death of a host")
	c.load.stop()
	s.end()
	for _, a := range c.load.seen() {
		if a.Reason != "" {
			t.Errorf("%s, line %d: %s", a.Session, a.N, a.Error)
		}
	}
}
