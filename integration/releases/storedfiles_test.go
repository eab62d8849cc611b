//go:build integration && unix

package releases_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// has reports whether a version's program has a command. The first release lacks token and crashes.
func has(t *testing.T, v version, name string) bool {
	t.Helper()
	help, err := output(v.command(bounded(t), "--help"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Contains(help, "\n  "+name+" ")
}

// listenerFlags turn on an HTTP listener with its own authority, if the version has one.
func listenerFlags(t *testing.T, v version) []string {
	t.Helper()
	if !has(t, v, "token") {
		return nil
	}
	return []string{"--set", "http_listen=127.0.0.1:0", "--set", "http_tls_auto=true"}
}

// storeAccess makes access tokens, if the release has them. The returned function checks a later
// host on the same data directory: its tokens, its listener's authority and its audit log.
func storeAccess(t *testing.T, old version, data string, h *host) func(version, *host) {
	t.Helper()
	if h.ready.URL == "" {
		return func(version, *host) {}
	}
	narrow := old.must(t, data, "token", "create", "shop", "--role", "call", "--pool", "default", "--tool", "sdk", "--expires", "30d", "--rate", "500", "--max-body", "1MiB")
	reader := old.must(t, data, "token", "create", "monitor", "--role", "read")
	revoked := old.must(t, data, "token", "create", "former")
	old.must(t, data, "token", "revoke", "former")
	listed := ask[[]map[string]any](t, old, data, "token", "list")
	dir := os.DirFS(filepath.Join(old.dir, data))
	client, audit := trusting(t, readFile(t, dir, "http-ca.crt")), readFile(t, dir, "audit.log")
	requests := []struct{ token, line string }{
		{narrow, "POST /v1/tools/sdk"}, {narrow, "POST /v1/tools/read"}, {reader, "GET /v1/status"}, {reader, "POST /v1/tools/sdk"}, {revoked, "POST /v1/tools/sdk"},
	}
	statuses := func(h *host) (all []int) {
		for _, r := range requests {
			all = append(all, statusOf(t, client, h, r.token, r.line))
		}
		return all
	}
	// A running host reads its tokens anew only after a moment.
	eventually(t, "the release refuses the revoked token", func() bool {
		return statusOf(t, client, h, revoked, "POST /v1/tools/sdk") == http.StatusUnauthorized
	})
	answered := statuses(h)
	if answered[0] != http.StatusOK || len(listed) != 2 || len(audit) == 0 {
		t.Fatalf("the release answers %v, lists %v, and has the audit log %q", answered, listed, audit)
	}
	return func(today version, h *host) {
		wantFields(t, "the tokens", listed, ask[[]map[string]any](t, today, data, "token", "list"))
		if diff := cmp.Diff(answered, statuses(h)); diff != "" {
			t.Errorf("the answers to the tokens (-then +now):\n%s", diff)
		}
		if now := readFile(t, dir, "audit.log"); !bytes.HasPrefix(now, audit) {
			t.Errorf("the audit log was\n%s\nand is\n%s", audit, now)
		}
	}
}

func trusting(t *testing.T, authority []byte) *http.Client {
	t.Helper()
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		t.Fatalf("no certificate in %q", authority)
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
}

// statusOf sends the request "METHOD PATH".
func statusOf(t *testing.T, client *http.Client, h *host, token, line string) int {
	t.Helper()
	method, path, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(bounded(t), method, h.ready.URL+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	answer, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	return answer.StatusCode
}

// storeCrash lets a worker crash, if the release keeps reports of that. The returned function
// checks that a later version reads the report.
func storeCrash(t *testing.T, old version, data string) func(version) {
	t.Helper()
	if !has(t, old, "crashes") {
		return func(version) {}
	}
	if _, err := old.try(t, data, "call", "crash"); err == nil {
		t.Fatal("the tool crash has returned")
	}
	var reports []map[string]any
	eventually(t, "the release reports the crash", func() bool {
		reports = ask[[]map[string]any](t, old, data, "crashes")
		return len(reports) > 0
	})
	return func(today version) {
		wantFields(t, "the reports of crashes", reports, ask[[]map[string]any](t, today, data, "crashes"))
	}
}

// wantFields compares two lists of JSON objects. The later objects may have more fields.
func wantFields[Object ~map[string]any](t *testing.T, what string, written, read []Object) {
	t.Helper()
	if len(read) != len(written) {
		t.Fatalf("%s were %v, and are %v", what, written, read)
	}
	for i, object := range written {
		isNew := func(key string, _ any) bool { _, had := object[key]; return !had }
		maps.DeleteFunc(read[i], isNew)
	}
	if diff := cmp.Diff(written, read); diff != "" {
		t.Errorf("%s (-written +read):\n%s", what, diff)
	}
}
