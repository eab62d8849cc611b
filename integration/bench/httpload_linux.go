package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/loadgen"
	"github.com/snakepit-go/snakepit/internal/rawio"
)

// answerTimeout is how long the latest request may wait for the expected answer.
const answerTimeout = 30 * time.Second

// httpLoad is an HTTP load generator that drives all connections from one thread, as the tool wrk does. It shares the
// machine's cores with the servers, and a goroutine for each connection would use a sixth of the cores.
type httpLoad struct {
	epoll  int
	conns  []*httpConn
	events []unix.EpollEvent
}

// httpConn is one connection of an httpLoad. It has at most one request in flight.
type httpConn struct {
	exchange

	fd   int
	sent time.Time
	got  []byte // the bytes of the current answer that have arrived so far
}

// repeatExchanges opens a connection for each exchange, repeats the exchange's request on it for the duration d, and
// returns the timings. It waits for the answers that are outstanding after d.
func repeatExchanges(ctx context.Context, all []exchange, d time.Duration) (loadgen.Result, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return loadgen.Result{}, err
	}
	l := &httpLoad{epoll: epoll, events: make([]unix.EpollEvent, len(all))}
	defer l.close()
	for _, e := range all {
		if err := l.connect(e); err != nil {
			return loadgen.Result{}, fmt.Errorf("connect to %s: %w", e.address, err)
		}
	}
	began := time.Now()
	times, err := l.run(ctx, began.Add(d))
	elapsed := time.Since(began)
	slices.Sort(times)
	return loadgen.Result{Calls: int64(len(times)), Elapsed: elapsed, Times: times}, err
}

func (l *httpLoad) connect(e exchange) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	event := unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(len(l.conns))} //nolint:gosec // there are only a few dozen connections
	l.conns = append(l.conns, &httpConn{exchange: e, fd: fd, got: make([]byte, 0, 4<<10)})
	if err := unix.Connect(fd, &unix.SockaddrInet4{Addr: e.address.Addr().As4(), Port: int(e.address.Port())}); err != nil {
		return err
	}
	const nonblocking = true
	return errors.Join(unix.SetNonblock(fd, nonblocking), unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, fd, &event))
}

func (l *httpLoad) close() {
	for _, c := range l.conns {
		_ = unix.Close(c.fd) // an error here doesn't affect the results
	}
	_ = unix.Close(l.epoll)
}

// run sends requests on all connections until the time end, and returns how long each request took.
func (l *httpLoad) run(ctx context.Context, end time.Time) (times []time.Duration, _ error) {
	for _, c := range l.conns {
		if err := c.send(); err != nil {
			return nil, err
		}
	}
	for waiting := len(l.conns); waiting > 0; {
		ready, err := l.wait()
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return nil, err
		}
		for _, event := range ready {
			c := l.conns[event.Fd]
			isWhole, err := c.receive()
			if err != nil {
				return nil, err
			}
			if !isWhole {
				continue
			}
			now := time.Now()
			times = append(times, now.Sub(c.sent))
			if now.After(end) {
				waiting--
			} else if err := c.send(); err != nil {
				return nil, err
			}
		}
	}
	return times, nil
}

// wait returns the epoll events of the connections that have data. It blocks in a raw system call, because telling Go's
// scheduler about the wait would keep further threads busy. If the runtime needs the thread, it interrupts the call with a
// signal, and wait returns no events.
func (l *httpLoad) wait() ([]unix.EpollEvent, error) {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(l.epoll), uintptr(unsafe.Pointer(&l.events[0])), uintptr(len(l.events)), uintptr(time.Second.Milliseconds()), 0, 0) //nolint:gosec // the same use of unsafe as in unix.EpollWait
	if errno == 0 && n > 0 {
		return l.events[:n], nil
	}
	if errno != 0 && errno != unix.EINTR {
		return nil, errno
	}
	latest := slices.MaxFunc(l.conns, func(a, b *httpConn) int { return a.sent.Compare(b.sent) })
	if time.Since(latest.sent) > answerTimeout {
		return nil, fmt.Errorf("after %s, the answer is %.300q", answerTimeout, latest.got)
	}
	return nil, nil
}

func (c *httpConn) send() error {
	c.sent, c.got = time.Now(), c.got[:0]
	for rest := c.request; ; {
		n, err := rawio.WriteNow(c.fd, rest)
		rest = rest[n:]
		if len(rest) == 0 || (err != nil && !errors.Is(err, unix.EAGAIN)) {
			return err
		}
		if err := c.awaitRoom(); err != nil {
			return err
		}
	}
}

// awaitRoom blocks until the socket takes more of a large request. That is rare, since loopback's buffers hold megabytes.
func (c *httpConn) awaitRoom() error {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(c.fd), Events: unix.POLLOUT}}, int(answerTimeout.Milliseconds())) //nolint:gosec // it's a descriptor
	switch {
	case errors.Is(err, unix.EINTR):
		return nil
	case err == nil && n == 0:
		return fmt.Errorf("the server has read nothing for %s", answerTimeout)
	}
	return err
}

// receive reads the available bytes, and reports whether the whole expected answer has arrived. A status other than 200 is
// an error.
func (c *httpConn) receive() (isWhole bool, _ error) {
	c.got = slices.Grow(c.got, len(c.got)/2)
	n, err := rawio.ReadNow(c.fd, c.got[len(c.got):cap(c.got)])
	if n == 0 {
		return false, fmt.Errorf("after %.300q: %w", c.got, cmp.Or(err, io.ErrUnexpectedEOF))
	}
	c.got = c.got[:len(c.got)+n]
	head, body, hasHead := bytes.Cut(c.got, []byte("\r\n\r\n"))
	if hasHead && !bytes.HasPrefix(head, []byte("HTTP/1.1 200 ")) {
		return false, fmt.Errorf("the answer is %q", c.got)
	}
	if c.answer == nil {
		return hasHead && isWholeBody(head, body), nil
	}
	return bytes.Equal(bytes.TrimSpace(body), c.answer), nil
}

// isWholeBody reports whether a body of JSON has its announced length, or else its last chunk.
func isWholeBody(head, body []byte) bool {
	_, rest, hasLength := bytes.Cut(bytes.ToLower(head), []byte("\r\ncontent-length: "))
	if !hasLength {
		return bytes.HasSuffix(body, []byte("\r\n0\r\n\r\n"))
	}
	length, _, _ := bytes.Cut(rest, []byte("\r\n"))
	return string(length) == strconv.Itoa(len(body))
}
