package shim

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// newConn is a connection that may become a host's.
type newConn struct {
	conn    *net.UnixConn
	decided atomic.Bool // set by awaitHello to hear the connection, or by receive to close it; the first of them decides
}

// awaitHello reads the hello of a new connection and has the loop attach it. It reports
// whether a hello came.
func (s *shim) awaitHello(g *newConn, patience time.Duration) bool {
	h, p, err := identify(g.conn, patience)
	sentAway := g.decided.Swap(true)
	switch {
	case err != nil && !sentAway:
		_ = logError(fmt.Errorf("handshake of a new connection: %w", err))
		_ = g.conn.Close() // nothing was written
		return false
	case err != nil:
		return false
	case sentAway:
		p.close()
		return false
	}
	l := newLink(g.conn, p)
	s.goroutines.Go(l.write)
	s.tasks <- func() { s.attach(l, h) }
	return true
}

// identify reads the hello of a peer and refuses other users.
func identify(conn *net.UnixConn, patience time.Duration) (hello, *peer, error) {
	p, err := peerOf(conn)
	if err != nil {
		return hello{}, nil, err
	}
	h, err := readHelloInTime(conn, patience)
	if err != nil {
		p.close()
		return hello{}, nil, err
	}
	return h, p, nil
}

func readHelloInTime(conn *net.UnixConn, patience time.Duration) (hello, error) {
	if err := conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
		return hello{}, err
	}
	h, err := readHello(conn)
	if err != nil {
		return hello{}, err
	}
	return h, conn.SetReadDeadline(time.Time{})
}

// attach makes a peer the host, or refuses it, as when the workers have a host already.
func (s *shim) attach(l *link, h hello) {
	refuse := func(w welcome) {
		w.Version, w.PID = Version, os.Getpid()
		l.sendWelcome(w, nil)
		l.close()
	}
	switch {
	case h.Version < 1:
		refuse(welcome{Error: fmt.Sprintf("protocol version %d isn't supported", h.Version)})
	case s.instance != "" && h.Instance != s.instance:
		refuse(welcome{Error: "the workers belong to another instance"})
	case s.hasHost(h):
		refuse(s.refusal())
	case s.ending:
		refuse(welcome{Error: "the workers are being ended"})
	default:
		if err := s.setHost(l, h); err != nil {
			refuse(welcome{Error: err.Error()})
		}
	}
}

// setHost takes a new host. The host gets a new page of marks, since a former host may still be
// about to take back marks in the old page. The old marks count once more before the page
// goes: a new host without a lease must not let workers go on with what the last host began under its
// own lease.
func (s *shim) setHost(l *link, h hello) error {
	page, file, err := newPage()
	if err != nil {
		return err
	}
	s.dropHost()
	s.closeLastHost()
	s.disarmGrace()
	s.instance = h.Instance
	s.settings = h.Settings
	s.adopted = h.Adopt
	if over(h.Deadline) {
		s.setLease(h.Deadline)
	}
	s.replacePage(page)
	if s.settings.Cgroups && s.cgroups == nil {
		s.cgroups = openCgroups(os.Args[1])
	}
	s.setLease(h.Deadline) // before the welcome: a host that has its welcome may send calls at once
	s.host = l
	for _, c := range s.workers {
		c.flow.reset(s.settings.Window)
	}
	s.sendWorkers(l, newHandle(file))
	s.outputHost.Store(l)
	s.goroutines.Go(func() { s.readRequests(l) })
	s.goroutines.Go(func() {
		if l.peer.awaitEnd() { // a process that it forked may keep the connection open
			s.tasks <- func() { s.hostGone(l) }
		}
	})
	return nil
}

// replacePage begins a new page of marks, and closes every worker in both the old and the new page.
func (s *shim) replacePage(page *page) {
	for _, c := range s.workers {
		c.mark.close()
		c.mark = page.at(c.slot)
		c.mark.close()
	}
	s.page = page
}

// sendWorkers sends a new host the list of workers, with their pidfds.
func (s *shim) sendWorkers(l *link, page *handle) {
	w := welcome{
		Version: Version, PID: os.Getpid(), Cgroups: s.cgroups != nil,
		Guard: s.guard.PID, GuardStart: s.guard.Start, Adopted: s.adopted,
	}
	fds := []*handle{page}
	for _, c := range s.workers {
		if c.exit == nil {
			w.Workers = append(w.Workers, c.survivor())
			fds = append(fds, c.pidfd)
		}
	}
	l.sendWelcome(w, fds)
	page.drop() // the link keeps it until it's sent
}

// survivor returns the worker's entry in the list of a welcome.
func (c *child) survivor() survivor {
	return survivor{Worker: c.id, Token: c.token, Slot: c.slot, Frozen: c.frozen, Stopped: c.stopped, Note: c.note}
}

// maxRights is how many descriptors of workers go in one message; the kernel takes 253.
const maxRights = 250

// sendWelcome spreads the descriptors over frames of the same kind, as many as
// one message may carry. A refusal has no descriptors.
func (l *link) sendWelcome(w welcome, fds []*handle) {
	workers := w.Workers
	for first := true; first || len(workers) > 0; first = false {
		n := min(len(workers), maxRights)
		w.Workers = workers[:n]
		workers = workers[n:]
		w.More = len(workers) > 0
		take := n
		if first {
			take++ // the page
		}
		take = min(take, len(fds))
		l.send(kindWelcome, w, fds[:take]...)
		fds = fds[take:]
	}
}

// hostLives reports whether the current host is still there. Its end may not have reached the
// loop yet.
func (s *shim) hostLives() bool { return !s.host.peer.gone() && !hungUp(s.host.conn) }

// readRequests reads a host's requests until the connection ends.
func (s *shim) readRequests(l *link) {
	for {
		k, body, err := readFrame(l.conn)
		if err != nil {
			s.tasks <- func() { s.hostGone(l) }
			return
		}
		if k != kindRequest {
			continue // a kind of a later version is ignored
		}
		r, err := parseRequest(body)
		if err != nil {
			_ = logError(fmt.Errorf("decode a request from the host: %w", err))
			continue
		}
		s.tasks <- func() { s.serve(l, r) }
	}
}

// serve does what the host asks for.
func (s *shim) serve(l *link, r request) {
	if l != s.host {
		return // the request's host has been replaced
	}
	answer := reply{ID: r.ID}
	var fds []*handle
	c := s.workers[r.Worker] // nil if the request names no worker that the shim has
	switch r.Op {
	case opSpawn:
		if r.Spawn != nil && r.Spawn.From != "" {
			s.forkFrom(l, r)
			return // it's answered when the worker is there
		}
		spawned, err := s.spawn(r.Spawn)
		if err != nil {
			answer.Error, answer.Errno = err.Error(), errnoOf(err)
			break
		}
		answer.Slot, answer.Limits = spawned.slot, spawned.limits
		fds = []*handle{spawned.pidfd}
	case opSignal:
		if c != nil {
			c.signal(unix.Signal(r.Signal))
		}
	case opKill:
		if c != nil {
			c.kill()
		}
	case opNote:
		if c != nil && len(r.Note) <= maxNote {
			c.note = r.Note
		}
	case opLogged:
		if c != nil {
			c.flow.confirm(r.Bytes)
			c.reportDropped(l)
		}
	case opLease:
		s.setLease(r.Deadline)
	case opDetach:
		s.settings.Grace = r.Grace
	case opEnd:
		s.end()
	default:
		answer.Error = "unknown operation " + strconv.Quote(r.Op)
	}
	if r.ID != 0 {
		l.send(kindReply, answer, fds...)
	}
}

func errnoOf(err error) int {
	var errno syscall.Errno
	if errors.As(err, &errno) {
		return int(errno)
	}
	return 0
}

// hostGone starts the grace in which another host may come.
func (s *shim) hostGone(l *link) {
	if l != s.host {
		return
	}
	s.dropHost()
	s.armGrace(s.settings.Grace)
}

func (s *shim) dropHost() {
	if s.host == nil {
		return
	}
	s.outputHost.Store(nil)
	for _, c := range s.workers {
		c.flow.reset(0) // no worker waits for a host that has gone
	}
	s.closeLastHost()
	s.lastHost = s.host.peer
	s.host.hangUp()
	s.host = nil
}

// send sends an event to the host, if there is one.
func (s *shim) send(e *event) {
	if s.host != nil {
		s.host.send(kindEvent, e)
	}
}

// sendState sends a worker's new state to the host, if there is one.
func (s *shim) sendState(of any, e *event) {
	if s.host != nil {
		s.host.sendState(of, e)
	}
}

// readHello reads the first frame, which needs no more than maxHello.
func readHello(conn *net.UnixConn) (hello, error) {
	k, body, err := readFrameOf(conn, maxHello)
	if err != nil {
		return hello{}, err
	}
	return parseHello(k, body)
}

func parseHello(k kind, body []byte) (hello, error) {
	if k != kindHello {
		return hello{}, fmt.Errorf("the host didn't begin with the protocol's handshake, but with a frame of kind %q", byte(k))
	}
	var h hello
	err := json.Unmarshal(body, &h)
	return h, err
}

func parseRequest(body []byte) (request, error) {
	var r request
	err := json.Unmarshal(body, &r)
	return r, err
}
