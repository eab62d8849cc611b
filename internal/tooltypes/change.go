package tooltypes

import (
	"encoding/json"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Change is a tool's arguments before and after new code. It judges stored arguments as [Misfits] judges a client.
type Change struct{ before, after *Type }

// ChangeOf returns nil if the later version reads all that the earlier one reads, or if the types of one can't be read.
func ChangeOf(before, after Source) *Change {
	earlier, err := Read(before)
	if err != nil {
		return nil
	}
	later, err := Read(after)
	if err != nil {
		return nil
	}
	stored := comparison{arguments: true, sendsSynonyms: true, known: map[[2]*Type][]string{}}
	if len(stored.values(earlier.Args, later.Args)) == 0 {
		return nil
	}
	return &Change{earlier.Args, later.Args}
}

// ChangeTo is [ChangeOf] for an earlier version that isn't known. That version is taken to have read all of the arguments.
func ChangeTo(after Source) *Change {
	later, err := Read(after)
	if err != nil {
		return nil
	}
	return &Change{&Type{Kind: Any}, later.Args}
}

// Digest is equal for two versions of a tool that have the same arguments and classes, apart from their descriptions. It's
// zero if the types can't be read.
func Digest(from Source) uint64 {
	s, err := Read(from)
	if err != nil {
		return 0
	}
	s.every(func(t *Type) bool {
		t.Doc = ""
		for i := range t.Fields {
			t.Fields[i].Doc = ""
		}
		return true
	})
	text, _ := json.Marshal(Signature{Args: s.Args, Structs: s.Structs}) // A Signature always has an encoding.
	sum := fnv.New64a()
	_, _ = sum.Write(text) // A hash never fails.
	return sum.Sum64()
}

// Check fails with invalid_arguments if encoded arguments have a part, at any depth, that the earlier version reads and the
// later one would ignore or refuse. It also fails if they lack a field that only the later version requires.
func (c *Change) Check(encoded []byte) error {
	var args any
	if values.Decode(encoded, &args) != nil {
		return nil //nolint:nilerr // Go has no value for them, so only their names can be checked.
	}
	before := map[string]severity{}
	for _, g := range gapsOf(args, c.before) {
		before[g.path] = g.severity
	}
	gaps := gapsOf(args, c.after)
	i := slices.IndexFunc(gaps, func(g gap) bool { return g.isNew(before) })
	if i < 0 {
		return nil
	}
	return errdefs.New(errdefs.InvalidArguments, gaps[i].format, strings.TrimPrefix(gaps[i].path, "."))
}

// isNew reports whether the earlier version, with some gaps, makes more of the gap's value. What lies inside a value that
// the earlier types don't describe may have gone through a validator, so it doesn't count.
func (g gap) isNew(before map[string]severity) bool {
	for end := len(g.path); end > 0; end = strings.LastIndexAny(g.path[:end], ".[") {
		if had := before[g.path[:end]]; had >= ignored || (had == undeclared && g.severity == undeclared) {
			return false
		}
	}
	return true
}
