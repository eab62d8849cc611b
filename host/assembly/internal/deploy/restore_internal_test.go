package deploy

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBuildAfreshUndoesAllButTheBuild(t *testing.T) {
	t.Parallel()
	s := NewStore(t.TempDir())
	hash, archive := packed(t)
	check(t, s.add(hash, bytes.NewReader(archive)))
	r := Release{Bundle: hash, Dir: s.code(hash)}
	check(t, s.BuildAfresh(r, func() error { return os.WriteFile(filepath.Join(r.Dir, "built.so"), nil, 0o600) }))
	check(t, os.Rename(filepath.Join(r.Dir, "tools.py"), filepath.Join(r.Dir, "moved.py")))
	check(t, s.BuildAfresh(r, func() error { return nil }))
	if got := strings.Join(namesIn(r.Dir), " "); got != "built.so snakepit.yaml tools.py" {
		t.Errorf("the folder has %s", got)
	}
	tools := filepath.Join(r.Dir, "tools.py")
	check(t, s.Build(r, func() error { return os.WriteFile(tools, []byte("generated"), 0o600) }))
	check(t, s.restore(r))
	if got, _ := os.ReadFile(tools); string(got) != "generated" {
		t.Errorf("a file that the build has rewritten has %q", got)
	}
	check(t, os.Truncate(s.inBundles(hash, archiveFile), 1024))
	if s.canRestore(hash) || s.restore(r) == nil {
		t.Error("a damaged archive is trusted")
	}
}
