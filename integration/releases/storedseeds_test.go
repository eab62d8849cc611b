//go:build integration && linux

package releases_test

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestStoredStateOfAGeneratorCountsAsSeeded is about the one release whose checkpoints have each generator's state, and
// don't say whether a cell has seeded it.
func TestStoredStateOfAGeneratorCountsAsSeeded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	all := release.All()
	old, today := versions(t, all[slices.IndexFunc(all, func(r release.Release) bool { return r.String() == "0c47ac9" })])
	old, today = inNewFolder(t, old, today)
	interpreter := []string{"--adapter", "builtin:interpreter", "--set", "adapter_args=preload="}
	h := old.serve(t, "data", interpreter...)
	old.must(t, "data", "call", "run", "--session", "ann", "code=import random; twin = random.Random(); twin.setstate(random.getstate())")
	h.stop(t)

	h = today.serve(t, "data", interpreter...)
	today.must(t, "data", "sessions", "copy", "ann", "bob")
	if got := ask[struct{ Data bool }](t, today, "data", "call", "run", "--session", "bob", "code=random.random() == twin.random()"); !got.Data {
		t.Error("the copy doesn't go on with the stored state")
	}
	h.stop(t)
}
