package calls_test

import (
	"context"
	"errors"
	"testing"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
)

var errBroken = errors.New("broken")

// script gives its messages, and then errBroken.
type script []driver.Message

func (s *script) Recv(context.Context) (driver.Message, error) {
	if len(*s) == 0 {
		return driver.Message{}, errBroken
	}
	m := (*s)[0]
	*s = (*s)[1:]
	return m, nil
}

func TestResultDropsChunksAndReportsProgress(t *testing.T) {
	t.Parallel()
	call := &script{{Payload: []byte("chunk")}, {Progress: &driver.Progress{Done: 1}}, {Payload: []byte("result"), Last: true}}
	var done float64
	m, err := calls.ReadResult(t.Context(), call, func(p driver.Progress) { done += p.Done })
	if string(m.Payload) != "result" || done != 1 || err != nil {
		t.Errorf("result %q, progress %v, error %v", m.Payload, done, err)
	}
}

func TestFailedCallHasNoResult(t *testing.T) {
	t.Parallel()
	m, err := calls.ReadResult(t.Context(), &script{{Payload: []byte("chunk")}, {Progress: &driver.Progress{}}}, nil)
	if m.Payload != nil || !errors.Is(err, errBroken) {
		t.Errorf("result %q, error %v", m.Payload, err)
	}
}

func TestEachReadsNothingAfterAnErrorOfItsFunction(t *testing.T) {
	t.Parallel()
	call, refused := &script{{}, {Last: true}}, errors.New("refused")
	err := calls.ReadEach(t.Context(), call, func(driver.Message) error { return refused })
	if !errors.Is(err, refused) || len(*call) != 1 {
		t.Errorf("error %v, %d messages left", err, len(*call))
	}
}
