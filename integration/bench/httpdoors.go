package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"strings"
)

// poster posts JSON over one connection. net/http's client would add two goroutines to the way of each request.
type poster struct {
	conn    net.Conn
	answers *bufio.Reader
	headers string // of every request
	body    bytes.Buffer
}

func (s *systems) httpDoor(ctx context.Context, name string) (operate, error) {
	p, err := s.connect(ctx, name)
	if err != nil {
		return nil, err
	}
	if name == overHTTP || name == fastAPI {
		return p.callTool, nil
	}
	return p.callMCP, p.initializeMCP()
}

// connect connects to the host's HTTP port, or starts a twin and connects to that.
func (s *systems) connect(ctx context.Context, name string) (*poster, error) {
	address, token, err := s.httpPort(ctx, name)
	if err != nil {
		return nil, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, conn.Close)
	p := &poster{conn: conn, answers: bufio.NewReaderSize(conn, 64<<10)}
	p.headers = fmt.Sprintf("Host: %s\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\n", address, token)
	return p, nil
}

func (s *systems) httpPort(ctx context.Context, name string) (address, token string, err error) {
	if name == overHTTP || name == overMCP {
		token, err = s.behindDoors.ask(ctx, "token", "create", strings.ToLower(name))
		return strings.TrimPrefix(s.behindDoors.URL, "http://"), token, err
	}
	token = rand.Text()
	address, err = s.startTwin(ctx, name, token)
	return address, token, err
}

func (p *poster) callTool(_ context.Context, w workload, text string) (int, error) {
	path, body := "/v1/tools/"+w.operation, jsonOf(text)
	if w.operation == submitOp {
		path, body = "/v1/jobs", fmt.Sprintf(`{"tool":%q,"after":"%s","arguments":%s}`, echoOp, jobDelay, body)
	}
	header := map[string]string{keepOp: "Snakepit-Session: http\r\n", streamOp: "Accept: application/x-ndjson\r\n"}[w.operation]
	_, err := p.post(path, header, body)
	return w.textIn(p.body.Bytes(), text), err
}

func (p *poster) initializeMCP() error {
	p.headers += "Accept: application/json, text/event-stream\r\nMcp-Protocol-Version: 2025-11-25\r\n"
	const client = `{"protocolVersion":"2025-11-25","capabilities":{},"clientInfo":{"name":"bench","version":"1"}}`
	header, err := p.post("/mcp", "", `{"jsonrpc":"2.0","id":0,"method":"initialize","params":`+client+`}`)
	if err != nil {
		return err
	}
	p.headers += "Mcp-Session-Id: " + header.Get("Mcp-Session-Id") + "\r\n"
	_, err = p.post("/mcp", "", `{"jsonrpc":"2.0","method":"notifications/initialized"}`)
	return err
}

func (p *poster) callMCP(_ context.Context, w workload, text string) (int, error) {
	err := p.postToolCall(w.operation, jsonOf(text))
	return w.textIn(p.body.Bytes(), text), err
}

// postToolCall calls a tool by MCP.
func (p *poster) postToolCall(tool, arguments string) error {
	const form = `{"jsonrpc":"2.0","id":%q,"method":"tools/call","params":{"name":%q,"arguments":%s}}`
	_, err := p.post("/mcp", "", fmt.Sprintf(form, rand.Text(), tool, arguments))
	return err
}

// post leaves the answer's body in p.body. Any status but a success is an error.
func (p *poster) post(path, header, body string) (http.Header, error) {
	if _, err := fmt.Fprintf(p.conn, "POST %s HTTP/1.1\r\n%s%sContent-Length: %d\r\n\r\n%s", path, p.headers, header, len(body), body); err != nil {
		return nil, err
	}
	answer, err := http.ReadResponse(p.answers, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }() // it has been read
	p.body.Reset()
	if _, err := p.body.ReadFrom(answer.Body); err != nil {
		return nil, err
	}
	if answer.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("POST %s: %s: %.300s", path, answer.Status, &p.body)
	}
	return answer.Header, nil
}
