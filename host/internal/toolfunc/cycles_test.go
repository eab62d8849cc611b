package toolfunc_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// TestCallThatWaitsForItselfEndsAtOnceByEveryDoor has functions call back into pool ml, whose
// only slot the first call of all holds.
func TestCallThatWaitsForItselfEndsAtOnceByEveryDoor(t *testing.T) {
	w := newWorld(t)
	echo := driver.Request{Tool: "echo", Pool: "ml"}
	for _, d := range w.doors {
		for name, session := range map[string]driver.SessionID{"none": "", "own": "mine", "other": "other"} {
			back := echo
			back.Session = session
			if err := w.nested(d, d.name+"."+name, back); errdefs.ReasonOf(err) != errdefs.CallCycle {
				t.Errorf("%s: the call back with session %q ended with %v", d.name, session, err)
			}
		}
		if err := w.nested(d, d.name+".free", driver.Request{Tool: "echo", Pool: "gpu"}); err != nil {
			t.Errorf("%s: a call to a free pool ended with %v", d.name, err)
		}
		through := make(chan error, 1)
		w.offered(d, d.name+".inner", func(ctx context.Context, _ []byte) ([]byte, error) {
			through <- d.call(ctx, echo)
			return nil, nil
		})
		err := w.nested(d, d.name+".outer", driver.Request{Tool: "ask", Pool: "gpu", Payload: []byte(d.name + ".inner")})
		if inner := outcome(through); err != nil || errdefs.ReasonOf(inner) != errdefs.CallCycle {
			t.Errorf("%s: the call back through another pool ended with %v, and the one around it with %v", d.name, inner, err)
		}
	}
}

// nested has a worker of ml call a host tool that makes a call, and returns the error of that.
func (w *world) nested(d door, name string, r driver.Request) error {
	w.Helper()
	ended := make(chan error, 1)
	w.offered(d, name, func(ctx context.Context, _ []byte) ([]byte, error) {
		ended <- d.call(ctx, r)
		return nil, nil
	})
	ctx, cancel := context.WithTimeout(w.Context(), 10*time.Second)
	defer cancel()
	if err := call(ctx, w.pool, driver.Request{Tool: "ask", Pool: "ml", Session: "mine", Payload: []byte(name)}); err != nil {
		w.Errorf("%s: %v", name, err)
	}
	return outcome(ended)
}

// outcome is the error that a function got, once its own caller has the answer.
func outcome(ended <-chan error) error {
	select {
	case err := <-ended:
		return err
	default:
		return errors.New("it hasn't ended, or was never made")
	}
}

// TestCallAfterTheFunctionsEndIsPartOfNoCall has a function leave its context behind, as one
// does that goes on in the background.
func TestCallAfterTheFunctionsEndIsPartOfNoCall(t *testing.T) {
	w := newWorld(t)
	for _, d := range w.doors {
		left := make(chan context.Context, 1)
		w.offered(d, d.name, func(ctx context.Context, _ []byte) ([]byte, error) {
			left <- context.WithoutCancel(ctx)
			return nil, nil
		})
		if err := call(t.Context(), w.pool, driver.Request{Tool: "ask", Pool: "ml", Payload: []byte(d.name)}); err != nil {
			t.Fatal(err)
		}
		if err := d.call(<-left, driver.Request{Tool: "echo", Pool: "ml"}); err != nil {
			t.Errorf("%s: %v", d.name, err)
		}
	}
}
