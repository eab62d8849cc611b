//go:build unix

package bundle_test

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/bundle"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestArchiveThatLeavesItsFolderOrItsLimitsIsRefused(t *testing.T) {
	t.Parallel()
	outer := t.TempDir()
	for want, headers := range map[string][]tar.Header{
		`"a/../../x" leaves`: {{Name: "a/../../x"}},
		`/x" leaves`:         {{Name: outer + "/x"}},
		`"soft" is a link`:   {{Name: "soft", Typeflag: tar.TypeSymlink, Linkname: ".."}, {Name: "soft/x"}},
		`"hard" is a link`:   {{Name: "hard", Typeflag: tar.TypeLink, Linkname: "../x"}},
		"twice":              {{Name: "a"}, {Name: "./a"}},
		"only in part":       {{Name: "a", Size: 1 << 20}},
		"larger than":        {{Name: "a", Size: bundle.MaxSize + 1}},
		"longer than":        {{Name: strings.Repeat("a/", 600) + "a"}},
		"more than 20000":    slices.Repeat([]tar.Header{{Name: "./", Typeflag: tar.TypeDir}}, bundle.MaxEntries+1),
	} {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for _, h := range headers {
			check(t, w.WriteHeader(&h))
		}
		dir := filepath.Join(outer, "code")
		check(t, os.Mkdir(dir, 0o700))
		if err := bundle.Unpack(&archive, dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		check(t, os.RemoveAll(dir))
	}
	if left, _ := os.ReadDir(outer); len(left) > 0 {
		t.Errorf("outside the folder: %v", left)
	}
}

func TestOnlyAWipedFolderGetsItsDataBack(t *testing.T) {
	t.Parallel()
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range []string{bundle.ConfigFile, "tools.py", "db-wal"} {
		check(t, w.WriteHeader(&tar.Header{Name: name}))
	}
	dir := t.TempDir()
	if err := bundle.RestoreMissing(bytes.NewReader(archive.Bytes()[:archive.Len()-1]), dir); err == nil {
		t.Fatal("the first try wasn't interrupted")
	}
	for _, wasWiped := range []bool{true, false} {
		check(t, bundle.RestoreMissing(bytes.NewReader(archive.Bytes()), dir))
		check(t, os.Remove(filepath.Join(dir, "tools.py")))
		if err := os.Remove(filepath.Join(dir, "db-wal")); (err == nil) != wasWiped {
			t.Errorf("wiped: %t; the data: %v", wasWiped, err)
		}
	}
}
