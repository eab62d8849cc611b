package client_test

import (
	"context"
	"errors"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func price(_ context.Context, in order) (int, error) { return in.Count * 10, nil }

// awaitTool calls a tool until it's there.
func awaitTool(t *testing.T, c *client.Client, name string) {
	t.Helper()
	for {
		err := c.Call(t.Context(), name, order{1}, nil)
		if err == nil {
			return
		}
		if !errors.Is(err, errdefs.ErrNotFound) && !errors.Is(err, errdefs.ErrUnavailable) {
			t.Fatal(err)
		}
	}
}

func TestOfferedToolsComeBackWithTheirHost(t *testing.T) {
	r := start(t, ask())
	owner := r.dial(t)
	for _, name := range []string{"price", "other", "gone"} {
		if err := snakepit.Handle(t.Context(), owner, name, price); err != nil {
			t.Fatal(err)
		}
	}
	if err := snakepit.Withdraw(t.Context(), owner, "gone"); err != nil {
		t.Fatal(err)
	}
	r.listener.BreakAll()
	for range 2 {
		caller := r.dial(t)
		for _, name := range []string{"ask", "price", "other"} {
			awaitTool(t, caller, name)
		}
		if err := caller.Call(t.Context(), "gone", order{1}, nil); errdefs.ReasonOf(err) != errdefs.ToolNotFound {
			t.Errorf("a tool that was taken back: %v", err)
		}
		_ = caller.Close()
		r.stop()
		r = startAt(t, r.socket, rpc.Config{}, ask())
	}
	select {
	case <-owner.Done():
		t.Errorf("Done: %v", owner.Err())
	default:
	}
}

func TestToolsAreOfferedToAnotherNode(t *testing.T) {
	nodes := several(t, 2, nil)
	owner := dialAll(t, nodes)
	if err := snakepit.Handle(t.Context(), owner, "price", price); err != nil {
		t.Fatal(err)
	}
	first, second := nodes[0], nodes[1]
	if err := first.dial(t).Call(t.Context(), "price", order{1}, nil); err != nil {
		first, second = second, first
	}
	first.stop()
	awaitTool(t, second.dial(t), "price")
}

func TestWithdrawnToolFinishesItsCallsAndFreesItsName(t *testing.T) {
	r := start(t, ask())
	owner, caller := r.dial(t), r.dial(t)
	running, finish := make(chan struct{}), make(chan struct{})
	if err := snakepit.Handle(t.Context(), owner, "price", func(_ context.Context, _ order) (int, error) {
		close(running)
		<-finish
		return 7, nil
	}); err != nil {
		t.Fatal(err)
	}
	outcome := make(chan error, 1)
	go func() {
		got, err := snakepit.Call[int](t.Context(), caller, "ask", order{1})
		if err == nil && got != 7 {
			err = errors.New("a wrong result")
		}
		outcome <- err
	}()
	<-running
	if err := snakepit.Withdraw(t.Context(), owner, "price"); err != nil {
		t.Fatal(err)
	}
	if err := caller.Call(t.Context(), "price", order{1}, nil); errdefs.ReasonOf(err) != errdefs.ToolNotFound {
		t.Errorf("after it was taken back: %v", err)
	}
	if err := snakepit.Withdraw(t.Context(), owner, "price"); errdefs.ReasonOf(err) != errdefs.ToolNotFound {
		t.Errorf("taken back twice: %v", err)
	}
	close(finish)
	if err := <-outcome; err != nil {
		t.Errorf("a call that ran: %v", err)
	}
	if err := snakepit.Handle(t.Context(), owner, "price", price); err != nil {
		t.Errorf("the name isn't free: %v", err)
	}
	if got, err := snakepit.Call[int](t.Context(), caller, "price", order{2}); err != nil || got != 20 {
		t.Errorf("%d, %v", got, err)
	}
}
