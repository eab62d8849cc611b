//go:build integration && linux

package integration_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (d doors) awaitAnswer(t *testing.T, token, status string) {
	t.Helper()
	eventually(t, d.URL+" answers "+status, func() bool { return strings.HasPrefix(d.ask(t.Context(), token, "GET /v1/whoami"), status) })
}

func TestTokensHoldOnAllNodesAndThroughARestartWithoutAMajority(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	on := func(node string) string { return "--data-dir=" + filepath.Join(p.dir, node) }
	seats := map[string]seat{}
	start := func(name string, join ...*member) (*member, doors) {
		if _, found := seats[name]; !found {
			seats[name] = seat{program.FreeAddress(t), name, p.adapter(t, "shapes.py"), []string{"--set", "http_listen=0"}}
		}
		m := p.memberOn(t, name, seats[name], join...)
		return m, p.doorsAt(strings.TrimPrefix(decode[struct{ URL string }](t, m.ready).URL, "http://"))
	}
	own := doors{place: p}.token(t, "own", on("n1"))
	n1, d1 := start("n1")
	n2, d2 := start("n2", n1)
	n3, d3 := start("n3", n1)
	p.awaitThreeVoters(t)
	d3.want(t, own, "GET /v1/whoami", "", "401")
	p.must(t, "token", "import", on("n1"))
	d3.awaitAnswer(t, own, "200")

	n3.stop(t, syscall.SIGTERM) // Its last snapshot has the token that is revoked next.
	if o := p.run(t, "token", "revoke", "own", on("n2")); o.code != 0 || !strings.Contains(o.stderr, n3.Address) {
		t.Errorf("a revocation while n3 is down: %+v", o)
	}
	n3, d3 = start("n3", n1)
	d3.awaitAnswer(t, own, "401")
	shop := d2.token(t, "shop", "--host", n2.Address)
	d1.awaitAnswer(t, shop, "200")
	d3.awaitAnswer(t, shop, "200")
	p.must(t, "token", "list", on("n3")) // It returns after the node has stored what it knows.

	for _, n := range []*member{n3, n2, n1} {
		n.stop(t, syscall.SIGKILL)
	}
	_, d3 = start("n3", n1)
	d3.want(t, own, "GET /v1/whoami", "", "401")
	d3.want(t, shop, "GET /v1/whoami", "", "200")
	if o := p.run(t, "status", on("n3")); !strings.Contains(o.stdout+o.stderr, "tokens that it last knew") {
		t.Errorf("status: %+v", o)
	}
	for _, words := range [][]string{{"token", "list", on("n1")}, {"token", "list", on("n3")}, {"deploy", "history", on("n3")}} {
		if o := p.run(t, words...); !strings.Contains(o.stderr, "shows what it last knew") {
			t.Errorf("%s: %+v", words, o)
		}
	}
	if o := p.run(t, "token", "revoke", "shop", on("n3")); o.code == 0 || !strings.Contains(o.stderr, "no_quorum") {
		t.Errorf("a revocation without a majority: %+v", o)
	}
	d3.want(t, shop, "GET /v1/whoami", "", "401")
	if err := os.Remove(filepath.Join(p.dir, "n1", "cluster-tokens.json")); err != nil { // A node needn't have stored one.
		t.Fatal(err)
	}
	if o := p.run(t, "token", "create", "late", on("n1")); !strings.Contains(o.stderr, "token import") {
		t.Errorf("on a stopped node: %+v", o)
	}
	_, d1 = start("n1")
	_, d2 = start("n2", n1)
	d1.awaitAnswer(t, shop, "401")
	d2.awaitAnswer(t, shop, "401")
}

func TestRevocationEndsAStreamOfEventsAndIsAudited(t *testing.T) {
	t.Parallel()
	d := newDoors(t)
	if o := d.run(t, "token", "create", "shop"); !strings.HasPrefix(o.stderr, "created shop in /") {
		t.Errorf("on a running host: %+v", o)
	}
	secret := d.token(t, "ops", "--role", "operate")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c, err := client.Dial(ctx, strings.TrimPrefix(d.URL, "http://"), client.WithToken(secret))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	revoked := false
	for _, err = range c.Events(ctx) {
		if !revoked {
			d.must(t, "token", "revoke", "ops")
			revoked = true
		}
	}
	if errdefs.ReasonOf(err) != errdefs.Unauthenticated {
		t.Errorf("the stream has ended with %v", err)
	}
	const session = "a\u009b\u202e"
	d.must(t, "call", "visit", "--session", session)
	d.must(t, "sessions", "close", "--force", session)
	d.must(t, "call", "visit", "--session", "gently")
	d.must(t, "sessions", "close", "gently")
	st, _ := d.Status(ctx)
	audit, _ := os.ReadFile(filepath.Join(st.GetDataDir(), "audit.log"))
	for _, want := range []string{
		`"CreateAccessToken","outcome":"ok","tokens":["ops"],"role":"operate"`, `"RevokeAccessToken","outcome":"ok","tokens":["ops"]`,
		`"CloseSession","outcome":"ok","session":"a\u009b\u202e","force":true`, `"session":"gently"`,
	} {
		if !strings.Contains(string(audit), want) || strings.Contains(string(audit), secret) {
			t.Errorf("want %s and no secret in %s", want, audit)
		}
	}
}

func TestTokenCommandsOnANodeThatWaitsToJoinAndHasAWrongFile(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	writeEmpty := func(file string) {
		if err := os.WriteFile(filepath.Join(p.dir, file), []byte("{}"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	writeEmpty("joining.json")
	if o := p.run(t, "token", "create", "shop", "--data-dir", p.dir); !strings.Contains(o.stderr, "token import") {
		t.Errorf("create: %+v", o)
	}
	writeEmpty("tokens/shop.json")
	if o := p.run(t, "token", "list", "-o", "json", "--data-dir", p.dir); o.code == 0 || !strings.HasPrefix(o.stdout, "[]") {
		t.Errorf("list: %+v", o)
	}
}
