//go:build unix

package assembly_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"slices"
	"strconv"
	"testing"
	"time"
)

// editor speaks the Debug Adapter Protocol, as an editor does with debugpy.
type editor struct {
	*testing.T

	conn   net.Conn
	in     *textproto.Reader
	seq    int
	unread []dapMessage
}

type dapMessage struct {
	Type, Event, Command, Message string
	Success                       bool
	Body                          struct {
		ThreadID    int
		Result      string
		StackFrames []dapFrame
	}
}

type dapFrame struct {
	ID, Line int
	Name     string
}

type object = map[string]any

// attach connects once the port is open, and sets breakpoints on lines of a file.
func attach(t *testing.T, port, file string, lines ...int) *editor {
	t.Helper()
	e := &editor{T: t}
	await(t, "the port is open", func() bool {
		var err error
		e.conn, err = new(net.Dialer).DialContext(t.Context(), "tcp", "127.0.0.1:"+port)
		return err == nil
	})
	t.Cleanup(func() { _ = e.conn.Close() })
	e.check(e.conn.SetDeadline(time.Now().Add(3 * time.Minute)))
	e.in = textproto.NewReader(bufio.NewReader(e.conn))
	e.ask("initialize", object{"adapterID": "debugpy", "pathFormat": "path", "linesStartAt1": true})
	e.send("attach", object{"justMyCode": true})
	e.await("initialized")
	breakpoints := []object{}
	for _, line := range lines {
		breakpoints = append(breakpoints, object{"line": line})
	}
	e.ask("setBreakpoints", object{"source": object{"path": file}, "breakpoints": breakpoints})
	e.ask("configurationDone", object{})
	e.await("attach")
	return e
}

// stopped waits until a thread stops, and returns the thread and its innermost frame.
func (e *editor) stopped() (thread int, top dapFrame) {
	e.Helper()
	thread = e.await("stopped").Body.ThreadID
	return thread, e.ask("stackTrace", object{"threadId": thread}).Body.StackFrames[0]
}

func (e *editor) ask(command string, arguments object) dapMessage {
	e.Helper()
	e.send(command, arguments)
	return e.await(command)
}

func (e *editor) send(command string, arguments object) {
	e.Helper()
	e.seq++
	body, err := json.Marshal(object{"seq": e.seq, "type": "request", "command": command, "arguments": arguments})
	e.check(err)
	_, err = fmt.Fprintf(e.conn, "Content-Length: %d\r\n\r\n%s", len(body), body)
	e.check(err)
}

// await returns the first event or response of a name.
func (e *editor) await(name string) dapMessage {
	e.Helper()
	for {
		i := slices.IndexFunc(e.unread, func(m dapMessage) bool { return m.Event == name || m.Command == name })
		if i < 0 {
			e.unread = append(e.unread, e.read())
			continue
		}
		m := e.unread[i]
		e.unread = slices.Delete(e.unread, i, i+1)
		if m.Type == "response" && !m.Success {
			e.Fatalf("%s: %s", name, m.Message)
		}
		return m
	}
}

func (e *editor) read() (m dapMessage) {
	e.Helper()
	header, err := e.in.ReadMIMEHeader()
	e.check(err)
	size, err := strconv.Atoi(header.Get("Content-Length"))
	e.check(err)
	body := make([]byte, size)
	_, err = io.ReadFull(e.in.R, body)
	e.check(err)
	e.check(json.Unmarshal(body, &m))
	return m
}

func (e *editor) check(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}
