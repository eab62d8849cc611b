//go:build integration && linux

package integration_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// bank is a node of bank.py with a port for HTTP.
type bank struct {
	*member

	http doors
	data string
}

func (p *place) bank(t *testing.T, name string, more []string, join ...*member) bank {
	t.Helper()
	m := p.memberOn(t, name, seat{program.FreeAddress(t), name, p.adapter(t, "bank.py"), append(more, "--set", "http_listen=0")}, join...)
	return bank{m, p.doorsAt(strings.TrimPrefix(decode[struct{ URL string }](t, m.ready).URL, "http://")), filepath.Join(p.dir, name)}
}

func (b bank) must(t *testing.T, args ...string) string {
	t.Helper()
	return strings.TrimSpace(b.place.must(t, append(args, "--data-dir", b.data)...))
}

// certify makes a certificate, and moves its folder away, so that the name is free for the next certificate.
func (b bank) certify(t *testing.T, flag, name string, more ...string) (folder string) {
	t.Helper()
	b.must(t, append([]string{"cluster", "init-tls", flag, name}, more...)...)
	folder = filepath.Join(b.place.dir, name+"-"+rand.Text())
	if err := os.Rename(filepath.Join(b.data, "tls", "clients", name), folder); err != nil {
		t.Fatal(err)
	}
	return folder
}

func connect(t *testing.T, target string, opts ...client.Option) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), target, opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (b bank) withCertificate(t *testing.T, folder string) *client.Client {
	t.Helper()
	cfg, err := link.ClientTLS(link.ClientFiles(folder))
	if err != nil {
		t.Fatal(err)
	}
	return connect(t, b.Address, client.WithTLS(cfg))
}

func (b bank) withToken(t *testing.T, secret string) *client.Client {
	t.Helper()
	return connect(t, strings.TrimPrefix(b.http.URL, "http://"), client.WithToken(secret))
}

func noteIn(ctx context.Context, c *client.Client, session, text string) (string, error) {
	return snakepit.Call[string](ctx, c, "note", map[string]any{"text": text}, snakepit.Session(session))
}

// secretOfShop is in a session, a kept result and a job of the token shop.
const secretOfShop = "medicine"

// attempt reports whether a caller has got what it has asked for.
type attempt func(ctx context.Context, c *client.Client, name string) bool

func succeeds(do func(ctx context.Context, c *client.Client, name string) error) attempt {
	return func(ctx context.Context, c *client.Client, name string) bool { return do(ctx, c, name) == nil }
}

func learns(text string, ask func(ctx context.Context, c *client.Client, name string) (any, error)) attempt {
	return func(ctx context.Context, c *client.Client, name string) bool {
		got, err := ask(ctx, c, name)
		if err != nil && !errors.Is(err, errdefs.ErrToolFailed) {
			return false
		}
		return strings.Contains(fmt.Sprint(got, err), text)
	}
}

func asksJobs(r jobwire.Request) func(context.Context, *client.Client, string) (any, error) {
	return func(ctx context.Context, c *client.Client, _ string) (any, error) {
		return snakepit.Call[map[string]any](ctx, c, jobwire.Tool, r)
	}
}

func answers(ask func(context.Context, *client.Client, string) (any, error)) attempt {
	return learns("", ask)
}

func offers(tool string) attempt {
	return succeeds(func(ctx context.Context, c *client.Client, name string) error {
		return snakepit.Handle(ctx, c, tool+"_"+name, func(context.Context, struct{}) (int, error) { return 1, nil })
	})
}

// right says who may do something.
type right struct {
	who string
	try attempt
}

func rightsToSessions() map[string]right {
	const operators, callers = "socket operator admin operate", "socket operator admin operate client call"
	return map[string]right{
		"use an own session with a slash": {callers, succeeds(func(ctx context.Context, c *client.Client, name string) error {
			_, err := noteIn(ctx, c, "acme/"+name, "tea")
			return err
		})},
		"read a token's session": {operators, learns(secretOfShop, func(ctx context.Context, c *client.Client, _ string) (any, error) {
			return noteIn(ctx, c, "shop/cart", "")
		})},
		"read a revoked token's session": {operators, learns(secretOfShop, func(ctx context.Context, c *client.Client, _ string) (any, error) {
			return noteIn(ctx, c, "gone/cart", "")
		})},
		"copy a token's session": {operators, learns(secretOfShop, func(ctx context.Context, c *client.Client, name string) (any, error) {
			if err := c.CopySession(ctx, "shop/cart", "copy-"+name); err != nil {
				return nil, err
			}
			return noteIn(ctx, c, "copy-"+name, "")
		})},
		"list a token's session": {operators + " read", learns("shop/cart", func(ctx context.Context, c *client.Client, _ string) (any, error) {
			return c.Sessions(ctx, "")
		})},
		"read a token's kept result": {operators, learns(secretOfShop, func(ctx context.Context, c *client.Client, _ string) (any, error) {
			return snakepit.Call[string](ctx, c, snakepit.ResultTool, nil, snakepit.CallID("shop/order"))
		})},
		"read an exception's text": {operators + " client", learns("4111", func(ctx context.Context, c *client.Client, _ string) (any, error) {
			return nil, c.Call(ctx, "fail", nil, nil)
		})},
	}
}

func rightsToTheHost() map[string]right {
	const admins, operators = "socket operator admin", "socket operator admin operate"
	return map[string]right{
		"see the pools": {operators + " client read", learns("bank.py", func(ctx context.Context, c *client.Client, _ string) (any, error) {
			return c.Status(ctx)
		})},
		"change a pool's size": {operators, succeeds(func(ctx context.Context, c *client.Client, _ string) error {
			_, _, err := c.SetPoolOverrides(ctx, "default", map[string]string{"pool_size": "1"})
			return err
		})},
		"list the certificates": {admins, succeeds(func(ctx context.Context, c *client.Client, _ string) error {
			_, err := c.Access().ListCertificates(ctx, &snakepitv1.ListCertificatesRequest{})
			return err
		})},
		"offer a granted host tool": {admins + " client", offers("history")},
		"offer another host tool":   {admins, offers("pay")},
	}
}

func rightsToJobs() map[string]right {
	const operators, callers = "socket operator admin operate", "socket operator admin operate client call"
	return map[string]right{
		"run an own job": {callers, succeeds(func(ctx context.Context, c *client.Client, name string) error {
			job, err := snakepit.Submit(ctx, c, "echo", map[string]any{"text": "tea"}, snakepit.Plan{}, snakepit.CallID("acme/"+name))
			if err != nil {
				return err
			}
			return job.Result(ctx, new(string))
		})},
		"read a token's job":             {operators, answers(asksJobs(jobwire.Request{Op: jobwire.Read, ID: "shop/later"}))},
		"read an operator's job":         {operators, answers(asksJobs(jobwire.Request{Op: jobwire.Read, ID: "audit"}))},
		"list a token's job":             {operators, learns("later", asksJobs(jobwire.Request{Op: jobwire.List}))},
		"list a token's job by a prefix": {operators, learns("later", asksJobs(jobwire.Request{Op: jobwire.List, Prefix: "s"}))},
		"resume all jobs":                {operators, answers(asksJobs(jobwire.Request{Op: jobwire.Resume}))},
	}
}

// callersOf returns a client for each kind of caller, after the tokens shop and gone have stored something.
func callersOf(t *testing.T, b bank) map[string]*client.Client {
	t.Helper()
	all := map[string]*client.Client{
		"socket":   connect(t, decode[struct{ Socket string }](t, b.ready).Socket),
		"operator": b.withCertificate(t, b.certify(t, "--operator", "ann")),
		"client":   b.withCertificate(t, b.certify(t, "--client", "api", "--offer", "history_*")),
	}
	for _, role := range []string{"read", "call", "operate", "admin"} {
		all[role] = b.withToken(t, b.must(t, "token", "create", role, "--role", role))
	}
	for _, name := range []string{"shop", "gone"} {
		c := b.withToken(t, b.must(t, "token", "create", name))
		if err := c.Call(t.Context(), "note", map[string]any{"text": secretOfShop}, nil, snakepit.Session("cart"), snakepit.CallID("order")); err != nil {
			t.Fatal(err)
		}
		all[name] = c
	}
	b.must(t, "token", "revoke", "gone")
	return all
}

func wantRights(t *testing.T, callers map[string]*client.Client, rights map[string]right) {
	t.Helper()
	for what, r := range rights {
		for name := range strings.FieldsSeq("socket operator client read call operate admin") {
			if got, want := r.try(t.Context(), callers[name], name), slices.Contains(strings.Fields(r.who), name); got != want {
				t.Errorf("%s may %s: %v, want %v", name, what, got, want)
			}
		}
	}
}

func TestEachKindOfCallerHasItsRightsAndNoMore(t *testing.T) {
	t.Parallel()
	b := newPlace(t).bank(t, "n1", nil)
	callers := callersOf(t, b)
	wantRights(t, callers, rightsToSessions())
	wantRights(t, callers, rightsToTheHost())
	for _, session := range []string{"shop/cart", "jwt:1a2b3c4d:ann/cart"} {
		if err := callers["client"].CloseSession(t.Context(), session); errdefs.ReasonOf(err) != errdefs.PermissionDenied {
			t.Errorf("a client closes %s: %v", session, err)
		}
		if _, err := callers["client"].EraseSessions(t.Context(), session); errdefs.ReasonOf(err) != errdefs.PermissionDenied {
			t.Errorf("a client erases %s: %v", session, err)
		}
	}
	for _, name := range []string{"gone", "acme"} {
		if o := b.place.run(t, "token", "create", name, "--data-dir", b.data); o.code == 0 || !strings.Contains(o.stderr, "--inherit") {
			t.Errorf("a token takes the name %s: %+v", name, o)
		}
	}
	if got, err := noteIn(t.Context(), b.withToken(t, b.must(t, "token", "create", "gone", "--inherit")), "cart", ""); got != secretOfShop {
		t.Errorf("the heir gets %q, %v", got, err)
	}
}

func TestEachKindOfCallerHasItsRightsToJobsAndNoMore(t *testing.T) {
	slow.System(t)
	t.Parallel()
	b := newPlace(t).bank(t, "n1", []string{"--set", "job_database=" + testpostgres.Start(t).URL()})
	callers := callersOf(t, b)
	for id, by := range map[string]string{"later": "shop", "audit": "admin"} {
		_, err := snakepit.Submit(t.Context(), callers[by], "echo", map[string]any{"text": secretOfShop}, snakepit.Plan{After: time.Hour}, snakepit.CallID(id))
		if err != nil {
			t.Fatal(err)
		}
	}
	wantRights(t, callers, rightsToJobs())
	err := callers["client"].Call(t.Context(), "cancel", map[string]any{"job": "later"}, nil, snakepit.Session("shop"))
	if err == nil || !strings.Contains(err.Error(), "belongs to a token") {
		t.Errorf("a client's tool cancels a token's job: %v", err)
	}
	if o := b.place.run(t, "token", "create", "acme", "--data-dir", b.data); o.code == 0 || !strings.Contains(o.stderr, "--inherit") {
		t.Errorf("a token takes the name of a client's jobs: %+v", o)
	}
	if count, err := snakepit.CancelJobs(t.Context(), callers["client"], snakepit.JobFilter{Tool: "echo"}); count != 0 || err != nil {
		t.Errorf("a client has cancelled %d jobs of others: %v", count, err)
	}
}

// keepCalling calls with the client that now gives, until the function that it returns is called.
func keepCalling(t *testing.T, now func() *client.Client) (stop func()) {
	t.Helper()
	var calling sync.WaitGroup
	var isOver atomic.Bool
	calling.Go(func() {
		for done := false; !done; done = isOver.Load() {
			if err := now().Call(t.Context(), "echo", map[string]any{"text": "tea"}, nil); err != nil {
				t.Errorf("a call has failed: %v", err)
				return
			}
		}
	})
	return func() { isOver.Store(true); calling.Wait() }
}

func TestCertificateAndSecretAreReplacedOnAllNodesWithoutAFailedCall(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	n1 := p.bank(t, "n1", nil)
	n2 := p.bank(t, "n2", nil, n1.member)
	oldFolder, oldSecret := n1.certify(t, "--client", "api"), n1.must(t, "token", "create", "shop")
	n2.http.awaitAnswer(t, oldSecret, "200")
	old := n2.withCertificate(t, oldFolder)
	var byCertificate, byToken atomic.Pointer[client.Client]
	byCertificate.Store(old)
	byToken.Store(n1.withToken(t, oldSecret))
	defer keepCalling(t, byCertificate.Load)()
	defer keepCalling(t, byToken.Load)()

	var listed []struct{ Name, Serial string }
	eventually(t, "n1 lists the certificate that n2 has seen", func() bool {
		listed = decode[[]struct{ Name, Serial string }](t, n1.must(t, "cluster", "certificates", "-o", "json"))
		return len(listed) > 0 && listed[0].Name == "api"
	})
	byCertificate.Store(n2.withCertificate(t, n1.certify(t, "--client", "api")))
	n1.must(t, "cluster", "revoke", "--serial", strings.ToUpper(listed[0].Serial))
	eventually(t, "the old certificate is told that it was revoked", func() bool {
		err := old.Call(t.Context(), "echo", map[string]any{"text": "tea"}, nil)
		return errdefs.ReasonOf(err) == errdefs.Unauthenticated && strings.Contains(err.Error(), "was revoked")
	})

	second := n2.must(t, "token", "rotate", "shop")
	n1.http.awaitAnswer(t, second, "200")
	n2.http.want(t, oldSecret, "GET /v1/whoami", "", "200")
	byToken.Store(n1.withToken(t, second))
	admin := n1.must(t, "token", "create", "root", "--role", "admin")
	n1.http.want(t, second, `POST /v1/tokens/rotate {"name":"shop"}`, "", "403")
	n1.http.want(t, admin, `POST /v1/tokens/rotate {"name":"shop","overlap":"3600s"}`, "", "200…spk_")
	n1.http.want(t, admin, "GET /v1/certificates", "", `200…"api"`)
	n1.http.awaitAnswer(t, oldSecret, "401")
	n2.http.awaitAnswer(t, oldSecret, "401")
}

func TestRevokedNameLosesItsConnectionsAndItsNextCertificateIsValid(t *testing.T) {
	t.Parallel()
	b := newPlace(t).bank(t, "n1", nil)
	stolen := b.withCertificate(t, b.certify(t, "--operator", "ann"))
	isRevoked := false
	var err error
	for _, err = range stolen.Events(t.Context()) {
		if !isRevoked {
			b.must(t, "cluster", "revoke", "ann")
			isRevoked = true
		}
	}
	if err == nil {
		t.Error("the stream of events has ended without an error")
	}
	if _, err := b.withCertificate(t, b.certify(t, "--operator", "ann")).Status(t.Context()); err != nil {
		t.Error(err)
	}
	if o := b.place.run(t, "cluster", "revoke", "anne", "--data-dir", b.data); o.code == 0 || !strings.Contains(o.stderr, "spelling") {
		t.Errorf("an unknown name: %+v", o)
	}
}

func TestClientWhoseAuthorityHasGoneLosesItsConnectionAndLearnsWhy(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	b, other := p.bank(t, "n1", nil), filepath.Join(p.dir, "other")
	p.must(t, "cluster", "init-tls", "--dir", other, "--client", "api")
	folder, trusted := filepath.Join(other, "clients", "api"), filepath.Join(b.data, "tls", "ca.pem")
	own, _ := os.ReadFile(trusted)
	foreign, _ := os.ReadFile(filepath.Join(other, "ca.pem"))
	both := slices.Concat(own, foreign)
	if err := errors.Join(os.WriteFile(trusted, both, 0o600), os.WriteFile(filepath.Join(folder, "ca.pem"), both, 0o600)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the node takes the other authority", func() bool {
		return p.run(t, "status", "--host", b.Address, "--set", "tls_dir="+folder).code == 0
	})
	c := b.withCertificate(t, folder)
	if err := os.WriteFile(trusted, own, 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the client is told of its certificate", func() bool {
		err := c.Call(t.Context(), "echo", map[string]any{"text": "tea"}, nil)
		return errdefs.ReasonOf(err) == errdefs.Unauthenticated && strings.Contains(err.Error(), "unknown certificate authority")
	})
}

func TestTokensOfARestoredBackupAreSuspendedUntilTheyAreConfirmed(t *testing.T) {
	t.Parallel()
	for name, into := range map[string]string{"into an empty directory": "n2", "into the node's own directory": "n1"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantSuspendedAfterRestore(t, into)
		})
	}
}

func wantSuspendedAfterRestore(t *testing.T, into string) {
	t.Helper()
	p := newPlace(t)
	b, backup := p.bank(t, "n1", nil), filepath.Join(p.dir, "backup")
	shop, stolen := b.must(t, "token", "create", "shop"), b.must(t, "token", "create", "stolen")
	b.must(t, "cluster", "backup", backup)
	b.stop(t, syscall.SIGTERM)
	if o := p.run(t, "cluster", "restore", backup, "--data-dir", filepath.Join(p.dir, into)); !strings.Contains(o.stderr, "token confirm") {
		t.Errorf("the restore: %+v", o)
	}
	b = p.bank(t, into, nil)
	eventually(t, "the status tells of the tokens", func() bool {
		return strings.Contains(p.run(t, "status", "--data-dir", b.data).stdout, "2 tokens of a restored backup")
	})
	b.http.want(t, shop, "GET /v1/whoami", "", "401…suspended")
	b.must(t, "token", "revoke", "stolen")
	b.must(t, "token", "confirm", "--all")
	b.http.want(t, shop, "GET /v1/whoami", "", "200")
	b.http.want(t, stolen, "GET /v1/whoami", "", "401")
	if status := p.run(t, "status", "--data-dir", b.data).stdout; strings.Contains(status, "suspended") {
		t.Errorf("the status still warns:\n%s", status)
	}
}
