package link_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// silenceLimit is the link's handshake timeout, and a margin for a busy machine.
const silenceLimit = 5*time.Second + 15*time.Second

// expectClosed fails the test unless the other side closes the connection in time.
func expectClosed(t *testing.T, c net.Conn, wait time.Duration) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(wait))
	if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection lasts")
	}
}

func dialRaw(t *testing.T, l *link.Link) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", l.Addr())
	return closeWithTest(t, c, err)
}

func TestMalformedHandshakesAreClosed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	a, _ := newAuthority(t)
	hello := clientHello(t)
	for where, l := range map[string]*link.Link{"in plain text": startLink(t, nil), "under TLS": startLink(t, loadIdentity(t, signedNode(t, a, "one")))} {
		for what, sent := range map[string][]byte{
			"nothing": nil, "a zero": {0}, "half a preface": []byte("PRI * HT"), "a post": []byte("POST /snakepit.v1.Host/Call HTTP/1.1\r\n\r\n"),
			"half a hello": hello[:len(hello)/2], "a hello without ALPN": hello, "a record of 64 KiB": append([]byte{22, 3, 1, 0xff, 0xff}, make([]byte, 1<<16)...),
		} {
			t.Run(what+" "+where, func(t *testing.T) {
				t.Parallel()
				c := dialRaw(t, l)
				if _, err := c.Write(sent); err != nil {
					t.Log(err) // the link may close the connection before everything is written
				}
				expectClosed(t, c, silenceLimit)
			})
		}
	}
}

// clientHello is the first message of a TLS client.
func clientHello(t *testing.T) []byte {
	t.Helper()
	near, far := net.Pipe()
	sent := make([]byte, 4<<10)
	var reading sync.WaitGroup
	reading.Go(func() {
		n, _ := far.Read(sent) // the client writes it at once
		sent = sent[:n]
		_ = far.Close()
	})
	_ = tls.Client(near, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(t.Context())
	reading.Wait()
	return sent
}

func TestSlowHandshakeIsClosed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	a, _ := newAuthority(t)
	for _, l := range []*link.Link{startLink(t, nil), startLink(t, loadIdentity(t, signedNode(t, a, "one")))} {
		sent := append([]byte("PRI * HTTP/2.0\r\n\r\n"), make([]byte, 1<<10)...)
		if l.NewToken().Authority != [32]byte{} {
			sent = clientHello(t)
		}
		c := dialRaw(t, l)
		began := time.Now()
		var err error
		for _, b := range sent {
			if _, err = c.Write([]byte{b}); err != nil {
				break
			}
			_ = c.SetReadDeadline(time.Now().Add(300 * time.Millisecond)) // waits between two bytes
			if _, err = c.Read(make([]byte, 1)); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
				break
			}
			if time.Since(began) > silenceLimit {
				t.Fatal("it's still listened to")
			}
		}
		if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("it may say everything: %v", err)
		}
	}
}

func TestSilentConnectionsDoNotBlockNodes(t *testing.T) {
	t.Parallel()
	a, _ := newAuthority(t)
	server, client := startLink(t, loadIdentity(t, signedNode(t, a, "one"))), startLink(t, loadIdentity(t, signedNode(t, a, "two")))
	for range 4 * 256 {
		dialRaw(t, server)
	}
	c, err := client.DialNode(t.Context(), server.Addr(), "one")
	expectDelivered(t, closeWithTest(t, c, err), acceptNext(t, server.Nodes()))
}

// TestTenThousandSilentConnectionsAreBounded isn't parallel: it measures the process.
func TestTenThousandSilentConnectionsAreBounded(t *testing.T) {
	slow.Test(t)
	const all, atOnce = 10_000, 500
	a, _ := newAuthority(t)
	server, client := startLink(t, loadIdentity(t, signedNode(t, a, "one"))), startLink(t, loadIdentity(t, signedNode(t, a, "two")))
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	var most int
	for range all / atOnce {
		var silent []net.Conn
		for range atOnce {
			c, err := net.Dial("tcp", server.Addr())
			if err != nil {
				t.Fatal(err)
			}
			silent = append(silent, c)
		}
		most = max(most, runtime.NumGoroutine())
		c, err := client.DialNode(t.Context(), server.Addr(), "one")
		if err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
		_ = acceptNext(t, server.Nodes()).Close()
		for _, c := range silent {
			_ = c.Close()
		}
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if most > 2*256+100 {
		t.Errorf("%d goroutines", most)
	}
	if grown := int64(after.HeapInuse) - int64(before.HeapInuse); grown > 64<<20 {
		t.Errorf("the heap grew by %d bytes", grown)
	}
}

func TestNewcomersFromOneSourceAreBounded(t *testing.T) {
	t.Parallel()
	const fromOne = 8
	l := startLink(t, nil)
	var refused sync.WaitGroup
	ended := make(chan struct{}, 2*fromOne)
	t.Cleanup(refused.Wait)
	for range 2 * fromOne {
		c, err := link.DialJoin(t.Context(), l.Addr(), l.NewToken())
		c = closeWithTest(t, c, err)
		refused.Go(func() {
			_, _ = c.Read(make([]byte, 1))
			ended <- struct{}{}
		})
	}
	for range fromOne {
		<-ended
	}
	for range fromOne {
		_ = acceptNext(t, l.Joins()).Close()
	}
	c, err := link.DialJoin(t.Context(), l.Addr(), l.NewToken())
	expectDelivered(t, closeWithTest(t, c, err), acceptNext(t, l.Joins())) // the closed connections have made room
}

func FuzzUnauthenticatedPeer(f *testing.F) {
	f.Add([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), false)
	f.Add([]byte{22, 3, 1, 0, 1, 1}, true)
	f.Add([]byte{1, 2, 3}, false)
	f.Add([]byte{}, true)
	dir := f.TempDir()
	a, err := link.NewAuthority(dir, "a test's cluster")
	if err != nil {
		f.Fatal(err)
	}
	files, err := a.IssueNode(dir, "one", nil)
	if err != nil {
		f.Fatal(err)
	}
	who, err := link.LoadIdentity(files, nil)
	if err != nil {
		f.Fatal(err)
	}
	plain, secure := startFuzzTarget(f, nil), startFuzzTarget(f, who)
	f.Fuzz(func(t *testing.T, sent []byte, overTLS bool) {
		l := plain
		if overTLS {
			l = secure
		}
		c, err := net.Dial("tcp", l.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, _ = c.Write(sent)
		if half, ok := c.(*net.TCPConn); ok {
			_ = half.CloseWrite()
		}
		expectClosed(t, c, silenceLimit)
	})
}

// startFuzzTarget starts a link that closes every connection that it accepts. Under TLS
// an accepted connection fails the test.
func startFuzzTarget(f *testing.F, who *link.Identity) *link.Link {
	f.Helper()
	l, err := link.Listen(f.Context(), link.Config{Addr: "127.0.0.1:0", Identity: who})
	if err != nil {
		f.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = l.Run(ctx) })
	for _, listener := range []net.Listener{l.API(), l.Nodes(), l.Joins(), l.Raft(anyNode)} {
		running.Go(func() {
			for {
				c, err := listener.Accept()
				if err != nil {
					return
				}
				if who != nil {
					f.Error("a peer without a certificate was accepted")
				}
				_ = c.Close()
			}
		})
	}
	f.Cleanup(func() { cancel(); running.Wait() })
	return l
}
