//go:build integration && linux

package integration_test

import (
	"strings"
	"testing"
)

func TestCallFindsTheWorkerWithItsKeyAndOnlyOperatorsSeeIt(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	d := doors{p, observe(t, p.serve(t, p.adapter(t, "tenant_models.py"), append(knobs(), "--workers", "2", "-o", "json")...))}
	caller, reader, operator := d.token(t, "shop"), d.token(t, "--role", "read"), d.token(t, "--role", "operate")
	workerOf := func(arguments string) string { return d.ask(t.Context(), caller, "POST /v1/tools/score "+arguments) }
	eventually(t, "both workers are ready", func() bool { return strings.Count(d.must(t, "workers"), " ready ") == 2 })

	acme, other := workerOf(`{"tenant": "acme"}`), workerOf(`{"tenant": "other"}`)
	if again := workerOf(`{"version": 1, "tenant": "acme"}`); !strings.HasPrefix(acme, "200") || acme == other || again != acme {
		t.Errorf("acme: %s, other: %s, acme again: %s", acme, other, again)
	}

	d.want(t, reader, "GET /v1/workers", "", "200…!acme")
	ofOtherPool := d.token(t, "narrow", "--role", "operate", "--pool", "other")
	for token, isShown := range map[string]bool{reader: false, ofOtherPool: false, operator: true} {
		d.env = append(d.env, "SNAKEPIT_TOKEN="+token)
		if shown := d.must(t, "workers", "--host", d.URL); strings.Contains(shown, "model(acme, 1)") != isShown {
			t.Errorf("the key is to be shown: %t\n%s", isShown, shown)
		}
	}
}
