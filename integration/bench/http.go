package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

func (s *systems) startHTTP(ctx context.Context, w workload) (system, error) {
	h, err := s.serve(ctx, "http", w)
	if err != nil {
		return nil, err
	}
	token, err := h.ask(ctx, "token", "create", "bench")
	return postsTo([]string{strings.TrimPrefix(h.URL, "http://")}, token), err
}

// startFastAPI gives each process a port of its own. At a shared port, one of them may accept
// most connections and leave the other idle.
func (s *systems) startFastAPI(ctx context.Context) (system, error) {
	token := rand.Text()
	var addresses []string
	for range workers {
		p, err := s.process(ctx, s.python, folder+"twin.py", token)
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, p.ready)
	}
	return postsTo(addresses, token), nil
}

// postsTo gives each caller a connection to one of the addresses.
func postsTo(addresses []string, token string) system {
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		text := hex.EncodeToString(w.data())[:w.Size]
		conns := make([]*httpConn, w.Callers)
		for i := range conns {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addresses[i%len(addresses)])
			if err != nil {
				return figures{}, err
			}
			defer func() { _ = conn.Close() }()
			conns[i] = newHTTPConn(conn, token, `{"data":"`+text+`"}`)
		}
		want := []byte(`"` + text + `"`)
		return timed(ctx, w, d, func(_ context.Context, caller int) (int, error) {
			got, err := conns[caller].post()
			if err == nil && !bytes.Equal(bytes.TrimSpace(got), want) {
				err = fmt.Errorf("the answer is %s", got)
			}
			return w.Size, err
		})
	}
}

// httpConn repeats one request of HTTP/1.1. The client of net/http would take as much CPU as the
// servers that it measures.
type httpConn struct {
	conn    net.Conn
	in      *bufio.Reader
	request []byte
	body    []byte // of the latest response
}

func newHTTPConn(conn net.Conn, token, body string) *httpConn {
	const form = "POST /v1/tools/echo_text HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
	return &httpConn{conn: conn, in: bufio.NewReader(conn), request: fmt.Appendf(nil, form, conn.RemoteAddr(), token, len(body), body)}
}

// post returns the response's body, which is valid until the next call.
func (c *httpConn) post() ([]byte, error) {
	if _, err := c.conn.Write(c.request); err != nil {
		return nil, err
	}
	length, err := c.readHead()
	if err != nil {
		return nil, err
	}
	if len(c.body) != length {
		c.body = make([]byte, length)
	}
	_, err = io.ReadFull(c.in, c.body)
	return c.body, err
}

// readHead reads a response up to its body, and returns the body's length.
func (c *httpConn) readHead() (int, error) {
	length := -1
	for {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		name, value, _ := bytes.Cut(bytes.TrimSpace(line), []byte(": "))
		switch {
		case len(name) == 0 && length < 0:
			return 0, errors.New("the response has no Content-Length")
		case len(name) == 0:
			return length, nil
		case bytes.EqualFold(name, []byte("Content-Length")):
			if length, err = strconv.Atoi(string(value)); err != nil {
				return 0, err
			}
		}
	}
}
