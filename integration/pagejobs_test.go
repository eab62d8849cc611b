//go:build integration && linux

package integration_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
)

func TestPageShowsRecordsFiltersAndSchedules(t *testing.T) {
	slow.System(t)
	chromium := chromiumPath(t)
	p := newPlace(t)
	data := filepath.Join(p.dir, "data")
	s := p.serve(t, p.adapter(t, "lastnight.py"), append(knobs(), "--workers", "4", "--data-dir", data, "-o", "json")...)
	doors{p, observe(t, s)}.browseRecords(t, chromium, data)
}

func TestPageShowsTheJobsOfThreeNodesWithPostgreSQL(t *testing.T) {
	slow.System(t)
	chromium := chromiumPath(t)
	database := testpostgres.Start(t).URL()
	p := newPlace(t)
	at := seat{adapter: p.adapter(t, "lastnight.py"), machine: "a", address: "127.0.0.1:0", more: knobs("timing=wan", "job_database="+database)}
	first := p.memberOn(t, "n1", at)
	p.memberOn(t, "n2", at, first)
	third := p.memberOn(t, "n3", at, first)
	p.awaitThreeVoters(t)
	doors{p, observe(t, third.server)}.browseRecords(t, chromium, filepath.Join(p.dir, "n3"))
}

func (d doors) browseRecords(t *testing.T, chromium, dataDir string) {
	t.Helper()
	token := d.token(t, "shop", "--data-dir", dataDir)
	d.want(t, token, "GET /v1/jobs?total=true", "", `200…"total":{"jobs":0}`)
	d.want(t, token, "GET /v1/jobs", "", "200…!total")
	d.want(t, token, "GET /v1/jobs?total=yes", "", "400")
	d.want(t, token, "DELETE /v1/jobs?state=queued&total=true", "", "400")
	other := d.token(t, "mall", "--data-dir", dataDir)
	f := d.foreign(t, "TOKEN="+token, "OTHER_TOKEN="+other, "SNAKEPIT_TEST_SCREENSHOTS="+os.Getenv("SNAKEPIT_TEST_SCREENSHOTS"))
	f.exec(t, "node", "browser_records.mjs", chromium, d.signInLink(t, "--data-dir", dataDir))
}

func TestPageOutlastsAHostThatFreezesAndRestarts(t *testing.T) {
	slow.System(t)
	chromium := chromiumPath(t)
	p := newPlace(t)
	serveAt := func(port string) *server {
		return p.serve(t, p.adapter(t, "lastnight.py"), "--workers", "1", "--set", "http_listen="+port, "--data-dir", filepath.Join(p.dir, "data"), "-o", "json")
	}
	s := serveAt("0")
	var ready struct{ URL string }
	if err := json.Unmarshal([]byte(s.ready), &ready); err != nil {
		t.Fatal(err)
	}
	steps := map[string]func(){
		"/freeze": func() { _ = s.cmd.Process.Signal(syscall.SIGSTOP) },
		"/thaw":   func() { _ = s.cmd.Process.Signal(syscall.SIGCONT) },
		"/stop":   func() { s.stop(t, syscall.SIGTERM) },
		"/start":  func() { s = serveAt(strings.TrimPrefix(ready.URL, "http://")) },
		"/revoke": func() { p.must(t, "token", "revoke", "admin", "--data-dir", filepath.Join(p.dir, "data")) },
	}
	asked, taken, ended := make(chan string), make(chan struct{}), make(chan struct{})
	control := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		asked <- r.URL.Path
		select {
		case <-taken:
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(control.Close)
	token := strings.TrimSpace(p.must(t, "token", "create", "admin", "--role", "operate", "--data-dir", filepath.Join(p.dir, "data")))
	f := p.foreign(t, "TOKEN="+token, "CONTROL="+control.URL, "SNAKEPIT_TEST_SCREENSHOTS="+os.Getenv("SNAKEPIT_TEST_SCREENSHOTS"))
	link := p.signInLink(t, "--data-dir", filepath.Join(p.dir, "data"))
	go func() {
		defer close(ended)
		f.exec(t, "node", "browser_outage.mjs", chromium, link)
	}()
	for {
		select {
		case step := <-asked:
			steps[step]()
			taken <- struct{}{}
		case <-ended:
			steps["/thaw"]()
			return
		}
	}
}
