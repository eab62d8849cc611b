//go:build integration && linux

package integration_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testissuer"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const noToken = "Authorization: "

func TestHTTPCallersNoticeNothingOfAnUpgrade(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	s := newSteady(t, append(issuer.Knobs(), "http_trusted_proxies=127.0.0.1")...)
	s.expect("200", "GET /v1/whoami", "Authorization: Bearer "+issuer.JWT("ann", nil))
	issuer.Away.Store(true)
	browser := s.with(&http.Transport{})
	browser.client.Jar, _ = cookiejar.New(nil)
	login := "Snakepit-Login: " + decode[struct{ Key string }](t, browser.expect("200", "POST /login "+s.token)).Key
	ticket := s.ticket("/v1/tools/who")
	slowBody, sending := io.Pipe()
	var late string
	running := []func(){
		s.meanwhile(func() { late = s.answerTo(http.MethodPost, "/v1/tools/who", slowBody) }),
		s.hold("plain"), s.hold("named", "Idempotency-Key: k", "Snakepit-Session: s"), s.meanwhile(s.ticks("{}")), s.visits("v"),
		s.repeat(func(int) { s.expect("200", "GET /readyz") }),
	}
	defer sending.Close()
	s.upgrade()
	s.upgrade()
	_, _ = io.WriteString(sending, "{}")
	_ = sending.Close()
	browser.expect("shop at 192.0.2.1", "POST /v1/tools/who", noToken, login, "X-Forwarded-For: 192.0.2.1") // on its old connection
	s.expect("shop at 127.0.0.1", "GET "+ticket, noToken)
	s.expect("ann at 127.0.0.1", "POST /v1/tools/who", "Authorization: Bearer "+issuer.JWT("ann", nil), "Snakepit-Relayed-Connection: address=192.0.2.2")
	s.release(running...)
	if !strings.Contains(late, "shop at 127.0.0.1") {
		t.Errorf("a request whose body came after the upgrades: %s", late)
	}
	s.client.CloseIdleConnections()
	eventually(t, "the old processes end", func() bool { return len(s.hosts(t)) == 1 })
}

func TestTwentyUpgradesUnderWrkFailNoRequest(t *testing.T) {
	slow.System(t)
	if _, err := exec.LookPath("wrk"); err != nil {
		t.Skip("wrk isn't installed")
	}
	s := newSteady(t)
	s.write("post.lua", `wrk.method = "POST"`)
	var report strings.Builder
	wrk := exec.CommandContext(t.Context(), "wrk", "-t1", "-c32", "-d10m", "--timeout=10s", "--latency", "-s", s.dir+"/post.lua", "-H", "Authorization: Bearer "+s.token, s.url+"/v1/tools/who")
	wrk.Stdout = &report
	if err := wrk.Start(); err != nil {
		t.Fatal(err)
	}
	stream := s.meanwhile(s.ticks("{}"))
	naps := s.repeat(func(int) { s.expect(`200 "awake"`, `POST /v1/tools/nap {"seconds": 12}`) })
	for range 20 {
		for range 50 {
			s.expect("200", "POST /v1/tools/who")
		}
		s.upgrade()
	}
	s.release(stream)
	s.must(t, "reload", s.dataDir)
	_ = wrk.Process.Signal(os.Interrupt)
	_ = wrk.Wait()
	naps()
	got := report.String()
	t.Log(got)
	if !strings.Contains(got, "requests in") || strings.Contains(got, " 0 requests") || strings.Contains(got, "Socket errors") || strings.Contains(got, "Non-2xx") {
		t.Error("wrk has seen failures")
	}
}

func TestUpgradeWaitsForAnUploadAndServesMeanwhile(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t)
	finish, stream := s.upload(), s.meanwhile(s.ticks("{}"))
	upgraded := s.meanwhile(s.upgrade)
	eventually(t, "the new process", func() bool { return len(s.hosts(t)) == 2 })
	for range 6 {
		s.expect("200", `POST /v1/tools/nap {"seconds": 0.5}`)
		s.expect("200", "GET /readyz")
	}
	if got := finish(1); got != "200 2097152\n" {
		t.Error(got)
	}
	upgraded()
	s.release(stream)
}

func TestUpgradeCutsOnlyWhatCannotGoOnAfterItsWait(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t, "upgrade_wait=1")
	withState := s.meanwhile(func() { s.expect("200", `POST /v1/tools/hold {"name": "a", "state": true}`, "Snakepit-Session: s") })
	s.awaitFile("a")
	finish, stream, visits := s.upload(), s.meanwhile(s.ticks("{}")), s.visits("v")
	s.upgrade()
	if got := finish(0); !strings.Contains(got, `"may_have_run":true`) {
		t.Error(got)
	}
	s.release(withState, stream, visits)
}

func TestQueuedCallsAndJobsOutliveUpgrades(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t, "slots=1", "queue_timeout=60")
	s.expect("202", `POST /v1/tools/hold {"name": "a"}`, "Prefer: respond-async", "Idempotency-Key: a")
	running := []func(){s.hold("b"), s.visits("v"), s.meanwhile(func() { s.expect("shop at", "POST /v1/tools/who", "Idempotency-Key: w") })}
	for _, id := range []string{"1", "2", "3"} {
		s.expect("202", "POST /v1/tools/visit", "Prefer: respond-async", "Snakepit-Session: s", "Idempotency-Key: "+id)
	}
	running = append(running, s.meanwhile(func() { s.expect("200 3", "GET /v1/results/3") }))
	s.upgrade()
	s.upgrade()
	s.expect("queued", "GET /v1/jobs/2")
	s.release(running...)
	s.expect("200 2", "GET /v1/jobs/2")
	s.expect(`200 "a"`, "GET /v1/results/a")
}

func TestUpgradesKeepTLSWithHTTP2AndGRPCAndMCP(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t, "http_tls_auto=true")
	authority, _ := os.ReadFile(filepath.Join(s.dir, "n1", "http-ca.crt"))
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM(authority)
	http1 := s.with(&http.Transport{TLSClientConfig: trust.Clone()})
	s = s.with(&http.Transport{TLSClientConfig: trust.Clone(), ForceAttemptHTTP2: true})
	conn, err := grpc.NewClient(strings.TrimPrefix(s.url, "https://"), grpc.WithTransportCredentials(credentials.NewTLS(trust)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	byGRPC := func(tool, want string) func(int) {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+s.token)
		return func(int) {
			got, err := snakepitv1.NewHostClient(conn).Call(ctx, &snakepitv1.HostCallRequest{Invocation: &snakepitv1.Invocation{Tool: tool}, Payload: []byte{0x80}})
			if !strings.Contains(fmt.Sprint(got, err), want) {
				t.Errorf("by gRPC: %v, %v", got, err)
			}
		}
	}
	byMCP := s.mcpSession()
	running := []func(){
		s.meanwhile(s.ticks("{}")), s.visits("a"), s.visits("b"), http1.visits("c"), s.repeat(byGRPC("who", "shop at")), s.repeat(byGRPC("nothing", "NotFound")),
		s.meanwhile(func() { byMCP("hold", `{"name": "a"}`, `"result":"a"`) }),
	}
	s.awaitFile("a")
	inSession := s.mcpSession()
	running = append(running, s.repeat(func(n int) { inSession("visit", "{}", fmt.Sprintf(`"result":%d}`, n)) }))
	for range 5 {
		s.upgrade()
	}
	s.release(running...)
}

func TestABusyConnectionOfHTTPXDoesNotKeepTheOldProcess(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t)
	onlyHTTP2 := new(http.Protocols)
	onlyHTTP2.SetUnencryptedHTTP2(true)
	httpx := s.with(&http.Transport{Protocols: onlyHTTP2})
	call := func(int) { httpx.expect("200", "GET /v1/whoami", "User-Agent: python-httpx/0.28.1") }
	call(0)
	defer s.repeat(call)()
	s.upgrade()
	eventually(t, "the old process ends", func() bool { return len(s.hosts(t)) == 1 })
}

// mcpSession begins a session of revision 2025-11-25.
func (s steady) mcpSession() (call func(tool, arguments, want string)) {
	s.t.Helper()
	const accept = "Accept: application/json, text/event-stream"
	const hello = `{"jsonrpc":"2.0","id":0,"method":"initialize","params":{"protocolVersion":"2025-11-25","capabilities":{},"clientInfo":{"name":"t","version":"1"}}}`
	got, err := s.open(http.MethodPost, "/mcp", strings.NewReader(hello), accept)
	if err != nil {
		s.t.Fatal(err)
	}
	defer got.Body.Close()
	return func(tool, arguments, want string) {
		request := fmt.Sprintf(`POST /mcp {"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":%q,"arguments":%s}}`, tool, arguments)
		s.expect(want, request, accept, "Mcp-Protocol-Version: 2025-11-25", "Mcp-Session-Id: "+got.Header.Get("Mcp-Session-Id"))
	}
}

func TestCarriedCallsWaitForSlowReadersAndEndWithTheirCallers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t)
	unread := s.ticks(`{"pause": 0.001, "padding": 50000}`)
	impatient := s.with(&http.Transport{})
	impatient.client.Timeout = 8 * time.Second
	s.meanwhile(func() { impatient.expect("Timeout", `POST /v1/tools/hold {"name": "a"}`) })
	late := s.meanwhile(func() { s.expect(`"reason":"deadline"`, `POST /v1/tools/hold {"name": "b"}`, "Snakepit-Timeout: 8") })
	s.expect("200", `POST /v1/tools/nap {"seconds": 2}`) // The stream fills all buffers meanwhile.
	s.upgrade()
	s.upgrade()
	s.expect("200", `POST /v1/tools/nap {"seconds": 12}`) // A host waits 10 s for a call's reader.
	s.awaitFile("a.ended")
	s.release(unread, late)
}

func TestFailedUpgradeKeepsThePortAndOldProcessesEndWithTheHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t, "orphan_grace=1")
	visits := s.visits("v")
	if err := os.Remove(s.dir + "/steady.py"); err != nil || s.run(t, "upgrade", s.dataDir).code == 0 {
		t.Errorf("an upgrade without the adapter hasn't failed; %v", err)
	}
	s.adapter(t, "steady.py")
	visits()
	first := s.hosts(t)[0]
	for _, name := range []string{"a", "b"} {
		s.with(&http.Transport{}).expect("200", "GET /livez") // Its connection stays open.
		own := s.with(&http.Transport{})
		s.meanwhile(func() { own.expect(`"may_have_run":true`, `POST /v1/tools/hold {"name": "`+name+`"}`) })
		s.awaitFile(name)
		s.upgrade()
	}
	s.stopHost(t, first.pid)
	s.awaitFile("a.ended")
	_ = syscall.Kill(decode[readyLine](t, s.must(t, "status", "-o", "json", s.dataDir)).PID, syscall.SIGKILL)
	eventually(t, "all processes end", func() bool { return len(s.processes(t)) == 0 })
	s.must(t, "cleanup", s.dataDir)
}

func TestNodesUpgradeFailsNoHTTPRequestAndTicketsHoldOnAllNodes(t *testing.T) {
	slow.Test(t)
	p := newPlace(t)
	var members []*member
	var nodes []steady
	for _, name := range []string{"n1", "n2", "n3"} {
		m := p.memberOn(t, name, seat{program.FreeAddress(t), name, p.adapter(t, "steady.py"), knobs("slots=16", "orphan_grace=10")}, members...)
		members, nodes = append(members, m), append(nodes, p.steadyAt(t, name, m.server))
	}
	p.awaitThreeVoters(t)
	a, b := nodes[0], nodes[1]
	a.token = doors{place: p}.token(t, "shop", a.dataDir)
	b.token = a.token
	p.doorsAt(strings.TrimPrefix(b.url, "http://")).awaitAnswer(t, b.token, "200")
	b.expect("shop at", "GET "+a.ticket("/v1/tools/who"), noToken)
	for _, session := range []string{"a1", "a2", "a3"} {
		a.expect("200", "POST /v1/tools/who", "Snakepit-Session: "+session)
		b.expect("200", "POST /v1/tools/who", "Snakepit-Session: b"+session[1:])
	}
	running := []func(){
		a.hold("own"), a.meanwhile(a.ticks("{}")), a.visits("v"), a.visits("b1"), b.visits("a1"),
		a.hold("sent", "Snakepit-Session: b2"), a.meanwhile(a.ticks("{}", "Snakepit-Session: b3")),
		b.hold("forwarded", "Snakepit-Session: a2"), b.meanwhile(b.ticks("{}", "Snakepit-Session: a3")),
	}
	running = append(running, // No database stores these, and they wait for their session on the other node.
		b.meanwhile(func() {
			b.expect("200 1", "POST /v1/tools/visit", "Prefer: respond-async", "Snakepit-Session: a2", "Idempotency-Key: j")
		}),
		a.meanwhile(func() { a.expect("200 1", "POST /v1/tools/visit", "Prefer: respond-async", "Snakepit-Session: b2") }),
	)
	for range 3 {
		a.upgrade()
		b.upgrade()
	}
	a.release(running...)
	b.expect("200 1", "GET /v1/results/j")
	a.expect("200 2", "POST /v1/tools/visit", "Snakepit-Session: b2")
}

func TestUpgradesFailNoCallThatUsesAHostToolUnderOverload(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t, "slots=1", "queue_timeout=60")
	c, err := client.Dial(t.Context(), decode[readyLine](t, s.ready).Socket)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := snakepit.Handle(t.Context(), c, "offered", func(context.Context, struct{}) (int, error) { return 7, nil }); err != nil {
		t.Fatal(err)
	}
	var running []func()
	for range 24 {
		running = append(running, s.repeat(func(int) { s.expect("200 7", "POST /v1/tools/lookup") }))
	}
	for range 5 {
		s.upgrade()
	}
	s.release(running...)
}

func TestUpgradesLoseNoLargeResult(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSteady(t)
	call := func(int) { s.expect("200", "POST /v1/tools/large") }
	call(0)
	running := []func(){s.repeat(call), s.repeat(call), s.repeat(call), s.repeat(call)}
	for range 10 {
		s.upgrade()
	}
	s.release(running...)
}

func TestUpgradeMovesToAnotherPortOnlyIfThatIsFree(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	steady{place: p, t: t}.write("host.yaml", "http_listen: "+program.FreeAddress(t))
	s := p.steadyAt(t, "n1", p.serve(t, p.adapter(t, "steady.py"), "-c", p.dir+"/host.yaml", "-o", "json", "--data-dir", p.dir+"/n1"))
	s.token = doors{place: p}.token(t, "shop", s.dataDir)
	running := s.hold("a")
	s.upgrade()
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	s.write("host.yaml", "http_listen: "+other.Listener.Addr().String())
	if s.run(t, "upgrade", s.dataDir).code == 0 {
		t.Error("the upgrade hasn't failed")
	}
	s.expect("200", "POST /v1/tools/who")
	other.Close()
	s.upgrade()
	s.url = other.URL
	s.expect("200", "POST /v1/tools/who")
	s.release(running)
}
