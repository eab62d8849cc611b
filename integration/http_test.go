//go:build integration && linux

package integration_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// doors is a host of shapes.py with an HTTP listener.
type doors struct {
	*place
	observed
}

func newDoors(t *testing.T, set ...string) doors {
	t.Helper()
	p := newPlace(t)
	return doors{p, observe(t, p.serve(t, p.adapter(t, "shapes.py"), append(knobs(set...), "--workers", "2", "-o", "json")...))}
}

func (d doors) token(t *testing.T, args ...string) string {
	t.Helper()
	return strings.TrimSpace(d.must(t, append([]string{"token", "create"}, args...)...))
}

// ask gives status, content type and body in one text. request is "METHOD PATH BODY".
func (d doors) ask(ctx context.Context, token, request string, headers ...string) string {
	parts := append(strings.SplitN(request, " ", 3), "")
	r, _ := http.NewRequestWithContext(ctx, parts[0], d.URL+parts[1], strings.NewReader(parts[2]))
	for _, h := range append([]string{"Authorization: Bearer " + token, "Content-Type: application/json"}, headers...) {
		if name, value, ok := strings.Cut(h, ": "); ok {
			r.Header.Set(name, value)
		}
	}
	got, err := http.DefaultClient.Do(r)
	if err != nil {
		return err.Error()
	}
	defer got.Body.Close()
	text, _ := io.ReadAll(got.Body)
	return fmt.Sprintf("%d %s %s", got.StatusCode, got.Header.Get("Content-Type"), text)
}

// want checks the beginning of an answer, and the parts after each "…"; one with "!" must be missing.
func (d doors) want(t *testing.T, token, request, header, want string) {
	t.Helper()
	got := d.ask(t.Context(), token, request, strings.Split(header, "|")...)
	for i, part := range strings.Split(want, "…") {
		if part, missing := strings.CutPrefix(part, "!"); strings.Contains(got, part) == missing || i == 0 && !strings.HasPrefix(got, part) {
			t.Errorf("%.80s [%s]: got %.600q, want %q", request, header, got, want)
		}
	}
}

func TestHTTPAnswersEachRequestAsItsDocumentationSays(t *testing.T) {
	t.Parallel()
	d := newDoors(t)
	token := d.token(t, "shop", "--max-body", "200KiB")
	const add, count, visit = "POST /v1/tools/add ", "POST /v1/tools/count ", "POST /v1/tools/visit"
	for _, c := range [][3]string{
		{add + `{"a": 9007199254740992}`, "Snakepit-Priority: High|Snakepit-Pool: default", "200 application/json 9007199254740993\n"},
		{add + "\ufeff{\"a\": 1}\r\n", "Content-Type: Application/JSON; charset=utf-8", "200 application/json 2"},
		{add + "\xff\xfe{\x00\"\x00a\x00\"\x00:\x001\x00}\x00", "", "200 application/json 2"},
		{add + `{"a": 1}` + strings.Repeat(" ", 128<<10-8), "", "200 application/json 2"},
		{add + `{"a": "x"}`, "Accept: text/event-stream", `422 application/problem+json…"reason":"invalid_arguments"…"path":"$.a"`},
		{add + `{"a": 1, "c": 1}`, "", "422"},
		{add + `{"a": `, "", "400"},
		{add + `[1]`, "", "400…one JSON object"},
		{add + strings.Repeat("[", 100_000), "", "400"},
		{add + strings.Repeat(" ", 200<<10+1), "", "413…--max-body"},
		{add + "a=1", "Content-Type: application/x-www-form-urlencoded", "415…--json"},
		{add + "{}", "Snakepit-Timeout: soon", "400"},
		{add + "{}", "Snakepit-Priority: 7", "400"},
		{"GET /v1/tools/add", "", "405…POST"},
		{"POST /v1/tools/ad", "", "404…tool_not_found…add"},
		{"POST /v1/tools/snakepit.session.close", "", "404"},
		{"GET /assets/../../tokens/shop.json", "", "400"},
		{"GET /assets/..%2fpage.go", "", "404"},
		{"POST /mcp {", "Accept: application/json, text/event-stream", "400"},
		{count + `{"n": 1}`, "", `200 application/json ["line 0`},
		{count + `{"n": 1}`, "Accept: text/event-stream", "200 text/event-stream…event: progress…data: \"line 0\\n\\nevent: done\"\n\n…\nevent: done\n"},
		{count + `{"n": 1, "fail": true}`, "Accept: */*;q=0.1, application/x-ndjson", `200 application/x-ndjson…{"chunk":"line 0…{"error":…ValueError: internal error…!enough…!Traceback`},
		{`POST /v1/tools/picture {"size": 4}`, "Accept: */*", "200 image/png \x89PNG"},
		{`POST /v1/tools/picture {"size": 4}`, "Accept: application/json", `200 application/json "iVBOR`},
		{`POST /v1/tools/file {"text": "<html><script>"}`, "", "200 application/octet-stream <html>"},
		{visit, "Snakepit-Session: s|Idempotency-Key: k", "200 application/json 1"},
		{visit, `Snakepit-Session: s|Idempotency-Key: "k"`, "200 application/json 1"},
		{visit, "Snakepit-Session: s", "200 application/json 2"},
		{"GET /v1/results/k", "", "200 application/json 1"},
		{"DELETE /v1/sessions/s", "", "200"},
		{visit, "Snakepit-Session: s", "200 application/json 1"},
		{`POST /v1/tools/wait {"path": "w"}`, "Snakepit-Timeout: 1", `50…"reason":"deadline"…!shapes.py`},
		{"POST /v1/tools/crash", "", `500…"may_have_run":true…!shapes.py`},
	} {
		d.want(t, token, c[0], c[1], c[2])
	}
}

func TestTokensAreNarrowedLimitedAndAudited(t *testing.T) {
	t.Parallel()
	d := newDoors(t)
	alice, bob, other := d.token(t, "alice"), d.token(t, "bob", "--tool", "vis*"), d.token(t, "--role", "operate", "--pool", "other")
	ops, slow := d.token(t, "ops", "--role", "operate", "--pool", "default"), d.token(t, "--rate", "0.001")
	workers, _ := d.Workers(t.Context(), "")
	drain := "POST /v1/workers/" + workers[0].GetId() + "/drain"
	for _, c := range [][4]string{
		{alice, "POST /v1/tools/visit", "Snakepit-Session: s|Idempotency-Key: k", "200 application/json 1"},
		{bob, "POST /v1/tools/visit", "Snakepit-Session: s", "200 application/json 1"},
		{bob, "POST /v1/tools/visit", "Snakepit-Session: alice/s", "200 application/json 1"},
		{bob, "GET /v1/results/k", "", "404"},
		{bob, "POST /v1/tools/odd", "", "403"},
		{bob, "GET /openapi.json", "", "200…visit…!picture"},
		{bob, "GET /v1/status", "", "200…!shapes.py"},
		{other, "POST /v1/pools/default/tools/odd", "", "403"},
		{other, "POST /v1/pools/default/reload", "", "403"},
		{other, drain, "", "403"},
		{ops, drain, "", "200"},
		{ops, `PATCH /v1/pools/default {"knobs": {"queue_size": "31337"}}`, "", "403"},
		{ops, `PATCH /v1/pools/default {"size": 1}`, "", "400"},
		{ops, `POST /v1/tools/count {"n": 0, "fail": true}`, "", "500…Traceback"},
		{slow, "GET /v1/tools", "", "200"},
		{slow, "GET /v1/tools", "", "429"},
		{d.token(t, "--expires", "1ms"), "GET /v1/tools", "", "401"},
	} {
		d.want(t, c[0], c[1], c[2], c[3])
	}
	st, _ := d.Status(t.Context())
	audit, _ := os.ReadFile(filepath.Join(st.GetDataDir(), "audit.log"))
	stored, _ := os.ReadFile(filepath.Join(st.GetDataDir(), "tokens", "bob.json"))
	if !strings.Contains(string(audit), `"who":"ops","action":"DrainWorker","outcome":"ok","worker":"`+workers[0].GetId()) || strings.Contains(string(audit), `"31337"`) {
		t.Errorf("audit.log: %s", audit)
	}
	if len(stored) == 0 || strings.Contains(string(stored), bob) {
		t.Errorf("bob.json: %s", stored)
	}
	d.env = append(d.env, "SNAKEPIT_TOKEN="+bob)
	for command, want := range map[string]string{"call visit --session s": "2\n", "call odd": "permission_denied", "workers": "permission_denied"} {
		if out := d.run(t, append(strings.Fields(command), "--host", d.URL)...); !strings.Contains(out.stdout+out.stderr, want) {
			t.Errorf("%s over gRPC: %+v", command, out)
		}
	}
	d.must(t, "token", "revoke", "bob")
	eventually(t, "a revoked token is refused", func() bool { return strings.HasPrefix(d.ask(t.Context(), bob, "GET /v1/tools"), "401") })
}

// raw opens a connection, and writes text.
func (d doors) raw(t *testing.T, text string) *net.TCPConn {
	t.Helper()
	c, err := net.Dial("tcp", strings.TrimPrefix(d.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(2 * time.Minute))
	_, _ = io.WriteString(c, text)
	tcp, _ := c.(*net.TCPConn)
	return tcp
}

func rawCall(token, tool, body string) string {
	return fmt.Sprintf("POST /v1/tools/%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\n"+
		"Accept: text/event-stream\r\nContent-Length: %d\r\n\r\n%s", tool, token, len(body), body)
}

func TestSlowAndBrokenClientsLeaveNothingRunning(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	d := newDoors(t, "call_timeout=10m", "stream_timeout=10m")
	token, deaf := d.token(t), d.token(t, "--max-requests", "1")
	_, _ = d.raw(t, rawCall(deaf, "file", `{"text": "x", "times": 30000000}`)).Read(make([]byte, 1))
	d.want(t, deaf, "GET /v1/tools", "", "429")
	unfinished := strings.TrimSuffix(rawCall(token, "add", `{"a": 1}`), "}")
	cut := d.raw(t, unfinished)
	_ = cut.CloseWrite()
	for c, want := range map[net.Conn]string{
		d.raw(t, unfinished): "HTTP/1.1 408", cut: "HTTP/1.1 400", d.raw(t, strings.Replace(unfinished, token, "x", 1)): "HTTP/1.1 401",
		d.raw(t, "\x16\x03\x01\r\n\r\n"): "HTTP/1.1 400", d.raw(t, "GET / HTTP/1.1\r\nX: "+strings.Repeat("x", 32<<10)): "HTTP/1.1 431", d.raw(t, "GET / HTTP/1.1\r\n"): "",
	} {
		if got, err := bufio.NewReader(c).ReadString('\n'); !strings.HasPrefix(got, want) || os.IsTimeout(err) {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
	path := filepath.Join(d.dir, "waits")
	waiting := d.raw(t, rawCall(token, "wait", fmt.Sprintf(`{"path": %q}`, path)))
	eventually(t, "the tool runs", func() bool { _, err := os.Stat(path); return err == nil })
	_ = waiting.CloseWrite()
	eventually(t, "it ends with its client", func() bool { _, err := os.Stat(path); return err != nil })
	eventuallyWithin(t, 2*time.Minute, "a client that doesn't read is dropped", func() bool { return strings.HasPrefix(d.ask(t.Context(), deaf, "GET /v1/tools"), "200") })
}

func TestSilentConnectionsKeepNobodyOut(t *testing.T) {
	d := newDoors(t)
	for range program.Rounds(2000) {
		_ = d.raw(t, "GET").SetLinger(0)
	}
	d.want(t, d.token(t), `POST /v1/tools/add {"a": 1}`, "", "200")
	if open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", d.cmd.Process.Pid)); err != nil || len(open) > 1200 {
		t.Errorf("the host has %d descriptors; %v", len(open), err)
	}
}
