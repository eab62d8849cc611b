package input_test

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/input"
)

// start sends to a call that refuses the chunk "refused". It returns once the sequence has ended or blocks.
func start(chunks iter.Seq2[any, error]) (s *input.Sender, events *[]string) {
	events = &[]string{}
	s = input.Start(input.Call{
		Send: func(chunk any, _ error) bool {
			*events = append(*events, fmt.Sprint(chunk))
			return chunk != "refused"
		},
		CloseSend: func() { *events = append(*events, "end") },
		Abort:     func() { *events = append(*events, "abort") },
	}, chunks)
	synctest.Wait()
	return s, events
}

func sequence(chunks ...any) iter.Seq2[any, error] {
	return func(yield func(any, error) bool) {
		for _, chunk := range chunks {
			if !yield(chunk, nil) {
				return
			}
		}
	}
}

func wantEvents(t *testing.T, got *[]string, want ...string) {
	t.Helper()
	if !slices.Equal(*got, want) {
		t.Errorf("got %q, want %q", *got, want)
	}
}

func TestToolHearsOfTheEndOnlyIfTheInputIsComplete(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		for _, c := range []struct {
			chunks iter.Seq2[any, error]
			want   []string
		}{
			{input.Within(t.Context(), sequence("a", "b")), []string{"a", "b", "end"}},
			{input.Within(t.Context(), sequence("refused", "b")), []string{"refused"}},
			{input.Within(cancelled, sequence("a")), []string{"a"}},
		} {
			s, events := start(c.chunks)
			s.Close()
			wantEvents(t, events, c.want...)
		}
	})
}

func TestCloseLeavesASequenceThatBlocksAndItsLaterChunkIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		wake, taken := make(chan struct{}), make(chan bool)
		s, events := start(func(yield func(any, error) bool) {
			<-wake
			taken <- yield("late", nil)
		})
		s.Close()
		close(wake)
		if <-taken {
			t.Error("the chunk is taken")
		}
		synctest.Wait()
		wantEvents(t, events)
	})
}

func TestPanicOfASequenceAbortsTheCallAndReachesItsCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, events := start(func(func(any, error) bool) { panic("broken") }) //nolint:forbidigo // it's what is tested
		wantEvents(t, events, "abort")
		defer func() {
			if got, ok := recover().(*snakepit.InputPanicError); !ok || got.Value != "broken" || len(got.Stack) == 0 {
				t.Errorf("got %v", got)
			}
		}()
		s.Close()
	})
}

func TestSequenceThatEndsItsGoroutineEndsThatOfItsCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, events := start(func(func(any, error) bool) { runtime.Goexit() })
		wantEvents(t, events, "abort")
		var caller sync.WaitGroup
		caller.Go(func() {
			s.Close()
			t.Error("Close has returned")
		})
		caller.Wait()
	})
}
