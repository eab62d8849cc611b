package client_test

import (
	"context"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
)

// offerPrice makes a client a replica whose tool price answers with n.
func offerPrice(t *testing.T, c *client.Client, n int) *client.Client {
	t.Helper()
	if err := snakepit.Handle(t.Context(), c, "price", func(context.Context, order) (int, error) { return n, nil }); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestHostToolRunsInTheReplicaThatHasMadeTheOuterCall(t *testing.T) {
	r := start(t, ask())
	replicas := []*client.Client{offerPrice(t, r.dial(t), 0), offerPrice(t, r.dial(t), 1), offerPrice(t, r.dial(t), 2)}
	for want, c := range replicas {
		for _, tool := range []string{"ask", "price"} {
			if got, err := snakepit.Call[int](t.Context(), c, tool, order{1}); err != nil || got != want {
				t.Errorf("%s, called by replica %d: %d, %v", tool, want, got, err)
			}
		}
	}
	if err := snakepit.Withdraw(t.Context(), replicas[2], "price"); err != nil {
		t.Fatal(err)
	}
	if got, err := snakepit.Call[int](t.Context(), replicas[2], "ask", order{1}); err != nil || got == 2 {
		t.Errorf("after the caller has withdrawn its own: %d, %v", got, err)
	}
}

func TestRollingRestartOfReplicasFailsNoCall(t *testing.T) {
	r := start(t, ask())
	old, caller := offerPrice(t, r.dial(t), 0), r.dial(t)
	answers, stop := make(chan int), make(chan struct{})
	var callers sync.WaitGroup
	defer callers.Wait()
	defer close(stop)
	for _, tool := range []string{"ask", "ask", "price", "price", "price", "price"} {
		callers.Go(func() {
			for {
				got, err := snakepit.Call[int](t.Context(), caller, tool, order{1})
				if err != nil {
					t.Errorf("%s: %v", tool, err)
				}
				select {
				case answers <- got:
				case <-stop:
					return
				default:
				}
			}
		})
	}
	for n := 1; n <= 30; n++ {
		next := offerPrice(t, r.dial(t), n)
		_ = old.Close()
		for got := range answers {
			if got == n || t.Failed() {
				break
			}
		}
		old = next
	}
}

func TestReplicaWhoseCallsHangIsPassedOver(t *testing.T) {
	r := start(t, ask())
	offerPrice(t, r.dial(t), 7)
	hanging, caller := r.dial(t), r.dial(t)
	began := make(chan struct{})
	if err := snakepit.Handle(t.Context(), hanging, "price", func(ctx context.Context, _ order) (int, error) {
		close(began)
		<-ctx.Done()
		return 0, ctx.Err()
	}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var first sync.WaitGroup
	defer first.Wait()
	defer cancel()
	first.Go(func() { _ = caller.Call(ctx, "price", order{1}, nil) })
	<-began
	for range 3 {
		if got, err := snakepit.Call[int](t.Context(), caller, "price", order{1}); err != nil || got != 7 {
			t.Errorf("%d, %v", got, err)
		}
	}
}
