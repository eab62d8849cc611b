//go:build unix

package sandbox_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/sandbox"
)

// link makes or switches the links of a list like "a>b c>d".
func link(t *testing.T, root, links string) {
	t.Helper()
	for each := range strings.FieldsSeq(links) {
		name, to, _ := strings.Cut(each, ">")
		_ = os.Remove(filepath.Join(root, name)) // It may be new.
		if err := os.Symlink(to, filepath.Join(root, name)); err != nil {
			t.Fatal(err)
		}
	}
}

func newTree(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	for _, file := range []string{"data/v1/a", "data/v2/a", "out/a", "out/b", "r1/a", "r2/a"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(root, file)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestWhichSwitchOfALinkLosesAPath(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		path, before, after string
		isLost, staysWhole  bool
	}{
		"inside a named folder":         {"data/cur", "data/cur>v1", "data/cur>../data/v2", false, false},
		"back in by an unnamed folder":  {"data/cur", "data/cur>v1", "data/cur>../out/../data/v2", true, false},
		"back in by an outer link":      {"data/cur", "data/cur>v1", "out/l>../data/v2 data/cur>../out/l", true, false},
		"a seen way to the same folder": {"data/cur", "data/cur>../out", "l>out data/cur>../l", true, false},
		"an unseen way to the same one": {"cur/d", "r1/d>../out r2/d>../out cur>r1", "cur>r2", false, false},
		"from a seen way to an unseen":  {"cur", "data/l>../out cur>data/l", "cur>out", true, false},
		"another file":                  {"cur", "cur>out/a", "cur>out/b", true, true},
		"another file by a seen way":    {"data/cur", "data/cur>../out/a", "data/cur>../out/b", true, false},
		"a file in place of a folder":   {"cur", "cur>r1", "cur>out/b", true, false},
	} {
		root := newTree(t)
		link(t, root, c.before)
		policy := sandbox.Policy{Read: []string{filepath.Join(root, c.path), filepath.Join(root, "data")}}.String()
		before := sandbox.View{}.Look(policy)
		link(t, root, c.after)
		now := before.Look(policy)
		isLost, staysWhole := now.LostTo(before.Targets()) != "", now.Paths[0].StaysWhole()
		if isLost != c.isLost || staysWhole != c.staysWhole || (isLost && before.IsPresent()) || !now.IsPresent() {
			t.Errorf("%s: lost %t, stays whole %t, present before %t and now %t", name, isLost, staysWhole, before.IsPresent(), now.IsPresent())
		}
	}
}
