package results_test

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestResultsAreBoundedInBytesAndTimeAndNoIDIsForgottenEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := results.NewTable(150)
		repeated := func(id string) error {
			e, _ := table.Add(results.Call{ID: id, Named: true, TTL: time.Minute})
			first := e.Read(0, true)
			e.End(make([]byte, 100), nil)
			if m, err := first.Recv(t.Context()); err != nil || len(m.Payload) != 100 {
				t.Fatalf("the first caller of %s: %v", id, err)
			}
			_, err := table.Find(id).Read(0, true).Recv(t.Context())
			return err
		}
		if a, b := repeated("a"), repeated("b"); a != nil || errdefs.ReasonOf(b) != errdefs.OutcomeUnknown {
			t.Errorf("got %v and %v", a, b)
		}
		time.Sleep(time.Minute + 1)
		if table.Find("a") != nil || repeated("c") != nil {
			t.Error("expired results still take room")
		}
	})
}

func TestNamedCallsAreBoundedInNumber(t *testing.T) {
	slow.Test(t)
	table, n := results.NewTable(0), 0
	for ; table.HasRoom() == nil && n <= results.MaxNamed; n++ {
		table.Add(results.Call{ID: strconv.Itoa(n), Named: true})
	}
	if table.Close(); n != results.MaxNamed || table.HasRoom() != nil {
		t.Errorf("it took %d", n)
	}
}

func TestStreamWaitsForItsReaderAndGoesOnAfterWhatThatHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := results.NewTable(0).Add(results.Call{ID: "s", FirstChunk: 10})
		put := 0
		go func() {
			for ; put < 40; put++ {
				_ = e.Put(t.Context(), driver.Message{Payload: append([]byte{byte(10 + put)}, make([]byte, 256<<10)...)})
			}
		}()
		if synctest.Wait(); put != 4 {
			t.Errorf("%d chunks without a reader", put)
		}
		r := e.Read(30, true)
		for want := byte(30); want < 50; want++ {
			if m, err := r.Recv(t.Context()); err != nil || m.Payload[0] != want {
				t.Fatalf("chunk %d: %v", want, err)
			}
		}
		if _, err := e.Read(0, true).Recv(t.Context()); errdefs.ReasonOf(err) != errdefs.OutcomeUnknown {
			t.Errorf("from the beginning: %v", err)
		}
	})
}

func TestCallIsCancelledWithItsLastOwner(t *testing.T) {
	cancels := 0
	e, _ := results.NewTable(0).Add(results.Call{ID: "c", Cancel: func(error) { cancels++ }})
	for i, r := range []*results.Reader{e.Read(0, false), e.Read(0, true), e.Read(0, true)} {
		if r.Cancel(context.Canceled); cancels != i/2 {
			t.Errorf("%d cancels after reader %d", cancels, i)
		}
	}
}
