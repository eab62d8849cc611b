package inprocess_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/doors/inprocess"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// answer is a host tool that gives 42.
func answer(name string) snakepit.HostTool {
	return snakepit.HostTool{Name: name, Func: func(context.Context, []byte) ([]byte, error) { return []byte{42}, nil }}
}

func offer(t *testing.T, c caller, tool snakepit.HostTool) {
	t.Helper()
	if err := c.Offer(t.Context(), tool); err != nil {
		t.Error(err)
	}
}

func TestToolsAreOfferedCalledAndWithdrawnBesideEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		var owners sync.WaitGroup
		for i := range 10 {
			name := "tool" + strconv.Itoa(i)
			owners.Go(func() {
				for range 2 {
					offer(t, c, answer(name))
					wantReason(t, "a second offer", c.Offer(t.Context(), answer(name)), errdefs.Exists)
					var got int
					if err := errors.Join(c.Call(t.Context(), name, nil, &got), c.Withdraw(t.Context(), name)); err != nil || got != 42 {
						t.Errorf("got %d, %v", got, err)
					}
					wantReason(t, "a call afterwards", c.Call(t.Context(), name, nil, nil), errdefs.ToolNotFound)
					wantReason(t, "a second withdrawal", c.Withdraw(t.Context(), name), errdefs.ToolNotFound)
				}
			})
		}
		owners.Wait()
	})
}

func TestOnlyItsOwnerWithdrawsATool(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		offer(t, c, answer("mine"))
		other := &inprocess.Caller{Engine: c.Engine}
		wantReason(t, "another's tool", other.Withdraw(t.Context(), "mine"), errdefs.ToolNotFound)
		if err := other.Call(t.Context(), "mine", nil, nil); err != nil {
			t.Error(err)
		}
	})
}

func TestWorkersCallAHostToolUnlessItIsPrivate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		for _, private := range []bool{false, true} {
			tool := answer("answer")
			tool.Private = private
			offer(t, c, tool)
			if err := c.Call(t.Context(), "ask", nil, nil); (err != nil) != private {
				t.Errorf("private: %t; the worker got %v", private, err)
			}
			if err := errors.Join(c.Call(t.Context(), "answer", nil, nil), c.Withdraw(t.Context(), "answer")); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestHostToolsPlainErrorGoesToTheLogAndNotToTheCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var logged strings.Builder
		c := newLoggingCaller(t, hclog.New(&hclog.LoggerOptions{Output: &logged, Level: hclog.Error}))
		offer(t, c, snakepit.HostTool{Name: "query", Func: func(context.Context, []byte) ([]byte, error) { return nil, errors.New("the password is wrong") }})
		err := c.Call(t.Context(), "query", nil, nil)
		wantReason(t, "the call", err, errdefs.Internal)
		if line := logged.String(); !strings.Contains(line, "password") || strings.Contains(fmt.Sprint(err), "password") {
			t.Errorf("the log has %q, and the caller %v", line, err)
		}
	})
}
