//go:build integration && linux

package integration_test

import (
	"context"
	"crypto/rand"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// awaitPage waits until a path has a status and a text, and logs how long that took.
// readTokens has a token with the role read for each host that a test has scraped, by the host's socket.
var readTokens sync.Map

func (o observed) readToken(t *testing.T) string {
	t.Helper()
	known, _ := readTokens.Load(o.Socket)
	if token, ok := known.(string); ok {
		return token
	}
	out, err := exec.CommandContext(t.Context(), binary, "token", "create", "scraper-"+strings.ToLower(rand.Text()), "--role", "read", "--host", o.Socket).Output()
	if err != nil {
		t.Fatal(err)
	}
	token := strings.TrimSpace(string(out))
	readTokens.Store(o.Socket, token)
	return token
}

// get fetches a page of the HTTP port. Only the metrics get a token.
func (o observed) get(t *testing.T, path string) (status int, body string) {
	t.Helper()
	if path != "/metrics" {
		return fetch(o.URL + path)
	}
	return fetch(o.URL+path, "Bearer "+o.readToken(t))
}

func (o observed) awaitPage(t *testing.T, path string, want int, text string) {
	t.Helper()
	began := time.Now()
	eventually(t, path+" says "+text, func() bool {
		status, body := o.get(t, path)
		return status == want && strings.Contains(body, text)
	})
	t.Logf("%s says %s after %s", path, text, time.Since(began).Round(time.Millisecond))
}

func (o observed) signalWorkers(t *testing.T, sig syscall.Signal) {
	t.Helper()
	workers, err := o.Workers(t.Context(), "")
	for _, w := range workers {
		if err == nil && w.GetPid() > 0 {
			err = syscall.Kill(int(w.GetPid()), sig)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestAPoolWhoseWorkersHangIsNotReady(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	sp := newPlace(t).observed(t, "pool_size=1", "probe_timeout=1m", "cancel_grace=1m", "heartbeat=false")
	conn, err := grpc.NewClient("unix:"+sp.Socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	health := healthv1.NewHealthClient(conn)
	if _, err := health.Check(t.Context(), &healthv1.HealthCheckRequest{Service: "pools/other"}); status.Code(err) != codes.NotFound {
		t.Error(err)
	}
	wantHung := func(cure syscall.Signal) {
		t.Helper()
		sp.awaitPage(t, "/readyz/pools/default", http.StatusServiceUnavailable, "worker_hung")
		sp.awaitPage(t, "/livez", http.StatusOK, "ok")
		ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
		defer cancel()
		watch, err := health.Watch(ctx, &healthv1.HealthCheckRequest{})
		await := func(want healthv1.HealthCheckResponse_ServingStatus) {
			for got := (*healthv1.HealthCheckResponse)(nil); err == nil && got.GetStatus() != want; {
				got, err = watch.Recv()
			}
		}
		await(healthv1.HealthCheckResponse_NOT_SERVING)
		sp.signalWorkers(t, cure)
		if await(healthv1.HealthCheckResponse_SERVING); err != nil {
			t.Fatal(err)
		}
	}

	sp.signalWorkers(t, syscall.SIGSTOP)
	wantHung(syscall.SIGCONT)

	sp.mustCall(t.Context(), t, "hold_lock_at_signal", nil)
	sp.signalWorkers(t, syscall.SIGUSR1)
	wantHung(syscall.SIGKILL)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, err := range sp.Stream(ctx, "hold_lock", nil) {
		if code, body := fetch(sp.URL + "/readyz"); err != nil || code != http.StatusOK {
			t.Errorf("while the call is wanted: %v, %s", err, body)
		}
		break
	}
	wantHung(syscall.SIGKILL)
}

func TestEventsTellWhyAWorkerWasReplaced(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	sp := p.observed(t, "pool_size=1")
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	var story []string
	for e, err := range sp.Events(ctx) {
		if err != nil {
			t.Fatal(story, err)
		}
		if e.Kind == events.Adapter || e.Kind == events.WorkerEnded || e.Kind == events.WorkerTainted {
			continue
		}
		if story = append(story, string(e.Kind)); len(story) == 2 {
			sp.signalWorkers(t, syscall.SIGKILL)
		} else if len(story) == 5 {
			break
		}
	}
	if got := strings.Join(story, " "); got != "worker_started worker_ready worker_died worker_started worker_ready" {
		t.Error(got)
	}
	if e := decode[events.Event](t, p.must(t, "events", "--host", sp.Socket, "--kind", "Worker-Died", "-o", "json")); !strings.Contains(e.Detail, "SIGKILL") {
		t.Error(e)
	}
	eventually(t, "the adapter's event is shown", func() bool {
		return strings.Contains(p.must(t, "events", "--host", sp.Socket), `event="model_loaded"  model="small"`)
	})
	if sp.stop(t, syscall.SIGTERM); strings.Count(sp.stderr.String(), "worker_died") != 1 {
		t.Errorf("the log:\n%s", sp.stderr)
	}
}
