package checkpointtest

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Appending returns a patch that keeps so many bytes, and adds a text.
func Appending(kept int, text string) checkpoint.Patch {
	return checkpoint.NewPatch("layout", []checkpoint.Step{{Size: int64(kept)}, {Size: int64(len(text)), Data: text}})
}

// RandomPatch returns a patch that removes and inserts a few bytes at up to five places, with the bytes that it makes of base.
func RandomPatch(dice *rand.Rand, base string) (_ checkpoint.Patch, result string) {
	var steps []checkpoint.Step
	var made strings.Builder
	for at, edits := 0, dice.IntN(6); ; edits-- {
		end := len(base)
		if edits > 0 {
			end = at + dice.IntN(len(base)-at+1)
		}
		steps = append(steps, checkpoint.Step{Offset: int64(at), Size: int64(end - at)})
		made.WriteString(base[at:end])
		if edits == 0 {
			return checkpoint.NewPatch("layout", steps), made.String()
		}
		text := strings.Repeat(string('a'+rune(dice.IntN(26))), dice.IntN(40)) //nolint:gosec // a letter
		steps = append(steps, checkpoint.Step{Size: int64(len(text)), Data: text})
		made.WriteString(text)
		at = min(end+dice.IntN(40), len(base))
	}
}

// Apply returns the bytes that a patch makes of base.
func Apply(tb testing.TB, base string, p checkpoint.Patch) string {
	tb.Helper()
	if p == "" {
		return base
	}
	_, steps, err := p.Parse()
	if err != nil {
		tb.Fatal(err)
	}
	var made strings.Builder
	for _, s := range steps {
		if s.IsCopy() {
			s.Data = base[s.Offset : s.Offset+s.Size]
		}
		made.WriteString(s.Data)
	}
	return made.String()
}

func patchesAddUpInTheRecord(f fixture) {
	s, want := f.openWithMemory("s"), Sample(1)
	for i, change := range []checkpoint.Patch{Appending(4, "-one"), Appending(8, "-two")} {
		next := Sample(uint8(2 + i))
		f.must(f.memories.PatchMemory(f.Context(), s.ID, s.Epoch, want.Version(), change, next))
		want.Number, want.Patch = next.Number, []checkpoint.Patch{Appending(4, "-one"), Appending(4, "-one-two")}[i]
		f.wantRow(s, want)
	}
	copied, err := f.memories.CopySession(f.Context(), s.ID, s.Epoch, "copy")
	f.must(err)
	f.wantRow(copied, want.ForCopy())
	f.must(f.set(s, want.Manifest, Sample(9)))
	f.wantRow(s, Sample(9))
}

func patchForAnotherCheckpointIsRefused(f fixture) {
	s, want := f.openWithMemory("s"), Sample(1)
	patch := func(epoch uint64, from checkpoint.Version, change checkpoint.Patch) error {
		return f.memories.PatchMemory(f.Context(), s.ID, epoch, from, change, Sample(uint8(want.Number)+1)) //nolint:gosec // 2 or 3
	}
	stale := want.Version()
	f.must(patch(s.Epoch, stale, Appending(4, "-one")))
	want.Number, want.Patch = 2, Appending(4, "-one")
	f.wantReason(patch(s.Epoch, stale, Appending(4, "-two")), errdefs.Conflict)
	f.wantReason(patch(s.Epoch+1, want.Version(), Appending(8, "-two")), errdefs.Fenced)
	f.wantReason(patch(s.Epoch, want.Version(), Appending(9, "-two")), errdefs.InvalidArguments)
	f.wantReason(patch(s.Epoch, want.Version(), "no patch"), errdefs.InvalidArguments)
	f.wantReason(patch(s.Epoch, want.Version(), Appending(8, strings.Repeat("x", checkpoint.MaxPatch))), errdefs.InvalidArguments)
	f.wantRow(s, want)
}
