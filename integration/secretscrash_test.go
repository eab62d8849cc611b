//go:build integration && linux

package integration_test

import (
	"strings"
	"syscall"
	"testing"
)

func TestTokenGetsOnlyDeclaredFieldsFromTheWorkersOfAKilledHost(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	adapter, args := p.adapter(t, "private.py"), append(knobs(), "--workers", "1", "-o", "json")
	first := p.serve(t, adapter, args...)
	d := doors{p, observe(t, first)}
	shop, ops := d.token(t, "shop"), d.token(t, "ops", "--role", "operate")
	for _, id := range []string{"whole", "shop/whole"} {
		d.must(t, "call", "me", "--id", id)
	}
	for _, token := range []string{shop, ops} {
		d.byGRPC(t, token, "call", "me", "--id", "own")
	}
	first.stop(t, syscall.SIGKILL)

	d = doors{p, observe(t, p.serve(t, adapter, args...))}
	for _, token := range []string{shop, ops} {
		d.want(t, token, "GET /v1/results/whole", "", "200…ann…!"+kept)
		d.want(t, token, "GET /v1/results/own", "", "200…ann…!"+kept)
	}
	if whole := d.must(t, "result", "whole"); !strings.Contains(whole, kept) || strings.Contains(whole, "password_hash") {
		t.Errorf("the host's own user gets %s", whole)
	}
}
