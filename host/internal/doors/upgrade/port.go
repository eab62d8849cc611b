package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/socket"
	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
)

// These names are no longer than that of the API's socket, so they fit wherever that does.
const requestsSocket, callsSocket = "web.sock", "run.sock"

// Port is the HTTP port of a host that can be upgraded.
type Port struct {
	Carrier *carry.Carrier
	// Requests and Calls are nil unless this process has taken the port over.
	Requests, Calls net.Listener
	// Inherited is what the last process's Export has returned.
	Inherited json.RawMessage
	// Engine describes the last process's engine.
	Engine Engine
	// Export returns what the HTTP server knows, such as its logins. That server sets it.
	Export func() json.RawMessage
	// Ready is closed when an inherited port is to be served. Until then, connections wait in its queue.
	Ready chan struct{}

	dir     string
	address string // as it's configured
	tcp     net.Listener
	copies  []*os.File // keep the listeners open between the two processes
}

// Engine is what the next process must have before it serves the port.
type Engine struct {
	Jobs      []byte   `json:"-"`          // that waited in queues; they are too large for JSON
	HostTools []string `json:"host_tools"` // that clients will offer again
	MCP       []byte   `json:"mcp"`        // the sessions of its clients
}

// state is what travels beside the listeners.
type state struct {
	Address string          `json:"address"`
	Server  json.RawMessage `json:"server"`
	Engine  Engine          `json:"engine"`
	Fragile []string        `json:"fragile_tools"`
}

// NewPort returns the port of a host with a run folder. The parcel is empty unless the last process has sent one.
func NewPort(dir string, from Parcel) (*Port, error) {
	defer from.Close()
	p := &Port{Carrier: carry.New(filepath.Join(dir, callsSocket)), Ready: make(chan struct{}), dir: dir}
	for i, l := range []*net.Listener{&p.tcp, &p.Requests, &p.Calls} {
		if i >= len(from.Files) {
			break
		}
		inherited, err := net.FileListener(from.Files[i])
		if err != nil {
			p.Close()
			return nil, fmt.Errorf("the old process's HTTP port: %w", err)
		}
		*l = inherited
	}
	var s state
	_ = json.Unmarshal(from.State, &s) // Without it, the port is bound anew, and browsers sign in again.
	p.address, p.Inherited, p.Engine = s.Address, s.Server, s.Engine
	p.Engine.Jobs = from.Jobs
	p.Carrier.AddFragileTools(s.Fragile...)
	return p, nil
}

// Listen returns the inherited listener if that has the address, and otherwise binds the address. A nil
// Port only binds it.
func (p *Port) Listen(ctx context.Context, address string) (_ net.Listener, err error) {
	if p == nil {
		return new(net.ListenConfig).Listen(ctx, "tcp", address)
	}
	if p.tcp == nil || (address != p.address && address != p.tcp.Addr().String()) {
		closeAll(p.tcp)
		p.tcp, err = new(net.ListenConfig).Listen(ctx, "tcp", address)
	}
	p.address = address
	return p.tcp, err
}

// Number is that of the bound port. It's empty for a nil Port.
func (p *Port) Number() string {
	if p == nil {
		return ""
	}
	_, number, _ := net.SplitHostPort(p.tcp.Addr().String()) // An address of TCP always has a port.
	return number
}

// CheckPortAddress fails if a successor couldn't bind an address once the last process has freed its port.
func CheckPortAddress(ctx context.Context, address, lastPort string) error {
	if host, port, _ := net.SplitHostPort(address); port == lastPort {
		address = net.JoinHostPort(host, "0")
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	closeAll(l)
	return err
}

// Prepare copies the listeners, so that this process can close its own without refusing a connection.
// The first upgrade makes the Unix sockets.
func (p *Port) Prepare(ctx context.Context) error {
	err := errors.Join(p.copy(p.tcp), p.copySocket(ctx, p.Requests, requestsSocket), p.copySocket(ctx, p.Calls, callsSocket))
	if err != nil {
		p.takeCopies().Close()
	}
	return err
}

// Parcel gives the copies away. It's empty for a nil Port, and without Prepare.
func (p *Port) Parcel(engine Engine) Parcel {
	if p == nil || p.copies == nil {
		return Parcel{}
	}
	parcel := p.takeCopies()
	parcel.Jobs = engine.Jobs
	parcel.State, _ = json.Marshal(state{Address: p.address, Server: p.Export(), Engine: engine, Fragile: p.Carrier.FragileTools()}) // Export returns JSON.
	return parcel
}

// HasLeft reports whether requests go to the next process. It's false for a nil Port.
func (p *Port) HasLeft() bool { return p != nil && p.Carrier.HasLeft() }

// DialNext connects to the HTTP server of the process that serves, or will serve.
func (p *Port) DialNext(ctx context.Context, _, _ string) (net.Conn, error) {
	return carry.Dial(ctx, filepath.Join(p.dir, requestsSocket))
}

// IsOrphaned reports whether no later process has the listeners any more.
func (p *Port) IsOrphaned(ctx context.Context) bool {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "unix", filepath.Join(p.dir, callsSocket))
	if err == nil {
		_ = conn.Close() // Nothing was sent.
	}
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, os.ErrNotExist)
}

// StopAccepting closes this process's own listeners. Any goroutine may call it.
func (p *Port) StopAccepting() { closeAll(p.tcp, p.Requests, p.Calls) }

// Close closes the listeners and their copies. A nil Port has none.
func (p *Port) Close() {
	if p != nil {
		p.StopAccepting()
		p.takeCopies().Close()
	}
}

func (p *Port) takeCopies() Parcel {
	parcel := Parcel{Files: p.copies}
	p.copies = nil
	return parcel
}

func (p *Port) copySocket(ctx context.Context, inherited net.Listener, name string) error {
	path := filepath.Join(p.dir, name)
	if _, err := os.Lstat(path); err == nil && inherited != nil { // A cleaner may have removed the file.
		return p.copy(inherited)
	}
	_ = os.Remove(path) // A host that has crashed leaves its socket behind.
	l, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if err != nil {
		return err
	}
	return errors.Join(os.Chmod(path, 0o600), p.copy(l), l.Close())
}

func (p *Port) copy(l net.Listener) error {
	file, err := socket.Dup(l)
	if err == nil {
		p.copies = append(p.copies, file)
	}
	return err
}

func closeAll(listeners ...net.Listener) {
	for _, l := range listeners {
		if l != nil {
			_ = l.Close() // Its server may have been first.
		}
	}
}
