//go:build integration && models

package models_test

import (
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
)

const (
	streamRounds = 200
	streamTokens = 4
	endless      = 900 // tokens for which a caller asks that is going to cancel
	latePasses   = 2   // may begin while a cancel is on its way
)

func TestLanguageModelStreamsToEightCallersOfWhichHalfCancel(t *testing.T) {
	sp := startWriter(t)
	prompts := []string{"The cat", "Once upon a", "In 1969,", "My name is", "Water boils at", "She opened the", "Paris is", "To be or"}
	want := make([][]int, len(prompts))
	for i, prompt := range prompts {
		want[i] = numbersOf(t, sp, "alone", map[string]any{"prompt": prompt, "tokens": streamTokens})
	}
	numbersOf(t, sp, "passes", nil)
	worker, total := sp.Workers("")[0].ID, 0
	dice := rand.New(rand.NewPCG(1, 2))
	for round := range streamRounds {
		var callers sync.WaitGroup
		for place, i := range dice.Perm(len(prompts)) {
			asked, read := streamTokens, streamTokens
			if place%2 == 0 {
				asked, read = endless, 1+dice.IntN(streamTokens)
			}
			callers.Go(func() {
				if got := readTokens(t, sp, prompts[i], asked, read); !slices.Equal(got, want[i][:read]) {
					t.Errorf("round %d, %q: got %v, want %v", round, prompts[i], got, want[i][:read])
				}
			})
		}
		callers.Wait()
		rows := numbersOf(t, sp, "passes", nil) // waits in the worker until the run has stopped
		if len(rows) == 0 || len(rows) > streamTokens+latePasses || slices.Min(rows) != len(prompts) {
			t.Fatalf("round %d had forward passes with %v rows", round, rows)
		}
		total += len(rows)
	}
	if rows := numbersOf(t, sp, "passes", nil); len(rows) > 0 {
		t.Errorf("%d forward passes after the last round", len(rows))
	}
	if now := sp.Workers("")[0].ID; now != worker {
		t.Errorf("worker %s was replaced by %s", worker, now)
	}
	t.Logf("%d forward passes, of which callers needed %d", total, streamRounds*streamTokens)
}

func startWriter(t *testing.T) *embed.Host {
	t.Helper()
	python := os.Getenv("SNAKEPIT_TEST_MODELS_PYTHON")
	if python == "" {
		t.Fatal("set SNAKEPIT_TEST_MODELS_PYTHON to an interpreter with torch and transformers")
	}
	set := []string{"python=" + python, "pool_profile=model", "blas_threads=1"}
	sp, err := embed.Start(t.Context(), embed.Config{Adapter: "testdata/batched_gpt2.py", Workers: 1, Set: set})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := sp.Close(); err != nil {
			t.Error(err)
		}
	})
	return sp
}

// readTokens reads a stream to its end, or cancels it after read tokens if it has asked for more.
func readTokens(t *testing.T, sp snakepit.Caller, prompt string, asked, read int) (got []int) {
	t.Helper()
	for token, err := range snakepit.Stream[int](t.Context(), sp, "write", map[string]any{"prompt": prompt, "tokens": asked}) {
		if err != nil {
			t.Errorf("%q: %v", prompt, err)
			break
		}
		got = append(got, token)
		if asked > read && len(got) == read {
			break
		}
	}
	return got
}

func numbersOf(t *testing.T, sp snakepit.Caller, tool string, in any) []int {
	t.Helper()
	numbers, err := snakepit.Call[[]int](t.Context(), sp, tool, in)
	if err != nil {
		t.Fatal(err)
	}
	return numbers
}
