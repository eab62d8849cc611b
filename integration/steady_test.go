//go:build integration && linux

package integration_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"unicode"

	"github.com/snakepit-go/snakepit/internal/discover"
)

// steady is a host of steady.py with the token shop, and a client of it.
type steady struct {
	*place

	t       *testing.T
	url     string
	ready   string // the first host's line
	token   string
	dataDir string // as a flag
	client  *http.Client
}

func newSteady(t *testing.T, set ...string) steady {
	t.Helper()
	p := newPlace(t)
	args := append(knobs(append([]string{"slots=8"}, set...)...), "--workers", "2", "-o", "json", "--data-dir", filepath.Join(p.dir, "n1"))
	s := p.steadyAt(t, "n1", p.serve(t, p.adapter(t, "steady.py"), args...))
	s.token = doors{place: p}.token(t, "shop", "--max-body", "1GiB", s.dataDir)
	return s
}

func (p *place) steadyAt(t *testing.T, node string, host *server) steady {
	t.Helper()
	s := steady{place: p, t: t, ready: host.ready, url: decode[struct{ URL string }](t, host.ready).URL, dataDir: "--data-dir=" + filepath.Join(p.dir, node)}
	t.Cleanup(func() {
		if record, err := discover.ReadRecord(filepath.Join(p.dir, node)); err == nil {
			p.stopHost(t, record.PID)
		}
	})
	return s.with(&http.Transport{})
}

// with returns the same host with connections of its own.
func (s steady) with(transport *http.Transport) steady {
	s.client = &http.Client{Transport: transport, Timeout: 4 * commandTimeout}
	s.t.Cleanup(transport.CloseIdleConnections)
	return s
}

func (s steady) upgrade() {
	s.t.Helper()
	s.must(s.t, "upgrade", s.dataDir)
}

func (s steady) open(method, path string, body io.Reader, headers ...string) (*http.Response, error) {
	r, _ := http.NewRequestWithContext(s.t.Context(), method, s.url+path, body)
	for _, header := range append([]string{"Authorization: Bearer " + s.token, "Content-Type: application/json"}, headers...) {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	return s.client.Do(r)
}

// answerTo gives the status and the body.
func (s steady) answerTo(method, path string, body io.Reader, headers ...string) string {
	got, err := s.open(method, path, body, headers...)
	if err != nil {
		return err.Error()
	}
	defer got.Body.Close()
	text, _ := io.ReadAll(got.Body)
	return fmt.Sprintf("%d %s", got.StatusCode, text)
}

// expect sends "METHOD PATH [BODY]", and returns the body. The answer must have the text want.
func (s steady) expect(want, request string, headers ...string) string {
	s.t.Helper()
	parts := append(strings.SplitN(request, " ", 3), "")
	got := s.answerTo(parts[0], parts[1], strings.NewReader(parts[2]), headers...)
	isStatus := unicode.IsDigit(rune(want[0]))
	if !strings.Contains(got, want) || (isStatus && !strings.HasPrefix(got, want)) {
		s.t.Errorf("%s %q: got %.600s, want %s", request, headers, got, want)
	}
	return got[len("200 "):]
}

// meanwhile runs a function in the background.
func (s steady) meanwhile(f func()) (wait func()) {
	var running sync.WaitGroup
	running.Go(f)
	s.t.Cleanup(running.Wait)
	return running.Wait
}

// repeat calls f with 1, 2, 3 and so on, until stop is called.
func (s steady) repeat(f func(n int)) (stop func()) {
	var stopped atomic.Bool
	wait := s.meanwhile(func() {
		for n := 1; !stopped.Load() && !s.t.Failed(); n++ {
			f(n)
		}
	})
	return func() {
		stopped.Store(true)
		wait()
	}
}

// visits counts in a session's state, which shows a call that is lost or runs twice.
func (s steady) visits(session string) (stop func()) {
	return s.repeat(func(n int) {
		s.expect(fmt.Sprintf("200 %d\n", n), "POST /v1/tools/visit", "Snakepit-Session: "+session)
	})
}

// hold returns when a call runs that lasts until release.
func (s steady) hold(name string, headers ...string) (wait func()) {
	s.t.Helper()
	wait = s.meanwhile(func() { s.expect(`200 "`+name, `POST /v1/tools/hold {"name": "`+name+`"}`, headers...) })
	s.awaitFile(name)
	return wait
}

// ticks opens a stream that lasts until release. read checks that it has each number once.
func (s steady) ticks(arguments string, headers ...string) (read func()) {
	s.t.Helper()
	got, err := s.open(http.MethodPost, "/v1/tools/ticks", strings.NewReader(arguments), append(headers, "Accept: application/x-ndjson")...) //nolint:bodyclose // read does
	if err != nil {
		s.t.Fatal(err)
	}
	return func() {
		defer got.Body.Close()
		lines, n := bufio.NewScanner(got.Body), 0
		for lines.Scan() {
			if strings.HasPrefix(lines.Text(), fmt.Sprintf(`{"chunk":"%d `, n)) {
				n++
			} else if lines.Text() != `{"alive":{}}` {
				break
			}
		}
		if lines.Text() != `{"done":{}}` {
			s.t.Errorf("the stream %s %q after %d chunks: %.600s, %v", arguments, headers, n, lines.Text(), lines.Err())
		}
	}
}

// upload returns when the tool has the first MiB. finish sends more, and returns the answer.
func (s steady) upload() (finish func(mebibytes int) string) {
	s.t.Helper()
	body, sending := io.Pipe()
	var answer string
	wait := s.meanwhile(func() {
		answer = s.answerTo(http.MethodPost, "/v1/tools/measure", body, "Content-Type: application/octet-stream")
	})
	s.t.Cleanup(func() { _ = sending.Close() })
	_, _ = sending.Write(make([]byte, 1<<20))
	s.awaitFile("uploading")
	return func(mebibytes int) string {
		_, _ = sending.Write(make([]byte, mebibytes<<20))
		_ = sending.Close()
		wait()
		return answer
	}
}

func (s steady) awaitFile(name string) {
	s.t.Helper()
	eventually(s.t, "the file "+name, func() bool {
		_, err := os.Stat(filepath.Join(s.dir, name))
		return err == nil
	})
}

func (s steady) write(name, content string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// release ends the calls of hold and ticks, and then calls each function.
func (s steady) release(waits ...func()) {
	s.t.Helper()
	s.write("go", "")
	for _, wait := range waits {
		wait()
	}
}

func (s steady) ticket(address string) string {
	s.t.Helper()
	return decode[struct{ URL string }](s.t, s.expect("200", `POST /v1/tickets {"url": "`+address+`"}`)).URL
}
