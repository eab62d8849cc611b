package checkpoint_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/checkpointtest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestJoinedPatchesDoWhatTheyDoInTurn(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		dice := rand.New(rand.NewPCG(seed, 1))
		base := strings.Repeat("0123456789ABCDEFG", dice.IntN(30))
		joined, want := checkpoint.Patch(""), base
		for range 20 {
			var next checkpoint.Patch
			var err error
			next, want = checkpointtest.RandomPatch(dice, want)
			if joined, err = joined.Then(next); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if got := checkpointtest.Apply(t, base, joined); got != want || joined.Size() != int64(len("layout"+want)) {
				t.Fatalf("seed %d: the patch gives %q and the size %d, want %q", seed, got, joined.Size(), want)
			}
		}
	}
}

func TestRewrittenBytesLeaveThePatch(t *testing.T) {
	t.Parallel()
	joined := checkpointtest.Appending(100, "first")
	for range 1000 {
		joined, _ = joined.Then(checkpointtest.Appending(100, "again"))
	}
	if want := checkpointtest.Appending(100, "again"); joined != want {
		t.Errorf("the patch is %q, want %q", joined, want)
	}
}

func TestMalformedPatchIsRefused(t *testing.T) {
	t.Parallel()
	const noLayout = "\x00\x00\x00\x00"
	backwards := checkpoint.NewPatch("", []checkpoint.Step{{Offset: 5, Size: 5}, {Offset: 9, Size: 1}})
	for name, p := range map[string]checkpoint.Patch{
		"a short layout": "\x00\x00\x00\x09abc", "an unknown step": noLayout + "X", "empty data": noLayout + "D" + noLayout,
		"a short copy": noLayout + "C\x00", "an empty copy": checkpoint.Patch(noLayout + "C" + strings.Repeat("\x00", 16)),
		"a huge copy": checkpoint.Patch(noLayout + "C" + strings.Repeat("\xff", 16)), "bytes that are copied twice": backwards,
	} {
		if _, err := checkpoint.Patch("").Then(p); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
			t.Errorf("%s gives %v", name, err)
		}
	}
}

func FuzzPatch(f *testing.F) {
	f.Add(string(checkpointtest.Appending(4, "one")), string(checkpointtest.Appending(6, "two")))
	f.Fuzz(func(t *testing.T, first, second string) {
		joined, err := checkpoint.Patch(first).Then(checkpoint.Patch(second))
		if err != nil || second == "" {
			return
		}
		if _, _, err := joined.Parse(); err != nil || joined.Size() != checkpoint.Patch(second).Size() {
			t.Errorf("the result has the size %d, and gives %v", joined.Size(), err)
		}
	})
}
