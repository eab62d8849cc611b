//go:build linux

package pack

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/klauspost/compress/zstd"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) //nolint:forbidigo // a test's set-up
	}
	return v
}

func newCache(t *testing.T) Cache {
	t.Helper()
	return Cache{Environments: t.TempDir(), Progress: io.Discard, Observe: func() func() { return func() {} }}
}

// handmade returns a pack whose hashes are right, whatever it holds.
func handmade(change func(*Manifest), more ...tar.Header) []byte {
	m := Manifest{Format: Format, Adapter: "a.py", Platform: ThisPlatform, Loader: "/bin/sh", Python: Python{Included: true}}
	var body bytes.Buffer
	packed := must(zstd.NewWriter(&body, zstd.WithEncoderCRC(false), zstd.WithWindowSize(1<<16)))
	archive := tar.NewWriter(packed)
	for _, h := range append([]tar.Header{{Name: "bin/"}, {Name: "app/"}, {Name: "app/a.py", Size: 100}}, more...) {
		must(0, archive.WriteHeader(&h))
		must(io.CopyN(archive, rand.NewChaCha8([32]byte{}), h.Size))
		m.Entries++
		m.Size += h.Size
	}
	must(0, errors.Join(archive.Close(), packed.Close()))
	m.Archive = Archive{int64(body.Len()), hashOf(body.Bytes())}
	if change != nil {
		change(&m)
	}
	return append(headOf(m), body.Bytes()...)
}

func start(ctx context.Context, c Cache, data []byte) (string, error) {
	f, err := Open(fstest.MapFS{"a.pack": {Data: data}}, "a.pack")
	if err != nil {
		return "", err
	}
	defer f.Close()
	if err := f.CheckMachine(); err != nil {
		return "", err
	}
	return c.Unpack(ctx, f, "")
}

func leftIn(c Cache) []string {
	all := must(filepath.Glob(c.Environments + "/packs/*"))
	return slices.DeleteFunc(all, func(path string) bool { return filepath.Base(path) == "lock" })
}

func TestBadPacksAreRefusedAndLeaveNothing(t *testing.T) {
	t.Parallel()
	good := handmade(nil)
	cases := map[string][]byte{
		"isn't a pack":                []byte("version https://git-lfs.github.com/spec/v1\n"),
		"bytes instead of":            good[:len(good)-1],
		"has format 2":                handmade(func(m *Manifest) { m.Format = 2 }),
		"is for linux/mips":           handmade(func(m *Manifest) { m.Platform = "linux/mips" }),
		"needs the C library musl":    handmade(func(m *Manifest) { m.Loader = "/lib/ld-musl-none.so.1" }),
		"is too large":                handmade(func(m *Manifest) { m.Size = MaxSize + 1 }),
		"in 200000 files":             handmade(func(m *Manifest) { m.Entries = MaxEntries + 1 }),
		"more than its manifest":      handmade(func(m *Manifest) { m.Size-- }),
		"holds more":                  handmade(func(m *Manifest) { m.Entries-- }),
		`"../a.py" leaves its folder`: handmade(func(m *Manifest) { m.Adapter = "../a.py" }),
		"needs Python 3.13":           handmade(func(m *Manifest) { m.Python = Python{Version: "3.13.1"} }),
		`"../out" leaves its folder`:  handmade(nil, tar.Header{Name: "../out"}),
		`"soft" is a link`:            handmade(nil, tar.Header{Name: "soft", Typeflag: tar.TypeSymlink, Linkname: ".."}),
		`"hard" is a link`:            handmade(nil, tar.Header{Name: "hard", Typeflag: tar.TypeLink, Linkname: "../lock"}),
		"file exists":                 handmade(nil, tar.Header{Name: "app/a.py"}),
	}
	for _, loader := range must(filepath.Glob("/lib*/ld-linux-*64.so.*")) {
		cases["glibc 2.999 or newer, and this machine has 2."] = handmade(func(m *Manifest) { m.Loader, m.Glibc = loader, "2.999" })
	}
	for want, data := range cases {
		c := newCache(t)
		if _, err := start(t.Context(), c, data); err == nil || !strings.Contains(err.Error(), want) || len(leftIn(c)) > 0 {
			t.Errorf("want %q, got %v, and the cache has %v", want, err, leftIn(c))
		}
	}
}

func TestEveryChangedByteIsNoticed(t *testing.T) {
	t.Parallel()
	c, good := newCache(t), handmade(nil)
	for i := range good {
		bad := slices.Clone(good)
		bad[i] ^= 0x10
		if _, err := start(t.Context(), c, bad); err == nil || len(leftIn(c)) > 0 {
			t.Fatalf("byte %d: %v, and the cache has %v", i, err, leftIn(c))
		}
	}
}

func TestStartsAtOnceUnpackOnce(t *testing.T) {
	t.Parallel()
	c, data := newCache(t), handmade(nil, tar.Header{Name: "large", Size: 1 << 20})
	var said [8]strings.Builder
	var starts sync.WaitGroup
	for i := range said {
		starts.Go(func() {
			own := c
			own.Progress = &said[i]
			if dir, err := start(t.Context(), own, data); err != nil || sizeOf(dir+"/large") != "1048576" {
				t.Errorf("got %s, %v", dir, err)
			}
		})
	}
	starts.Wait()
	unpackings := 0
	for i := range said {
		unpackings += strings.Count(said[i].String(), "unpacking")
	}
	if unpackings != 1 || len(leftIn(c)) != 1 {
		t.Errorf("%d unpackings have left %v", unpackings, leftIn(c))
	}
}

func TestDamagedCopyIsMendedInPlace(t *testing.T) {
	t.Parallel()
	data := handmade(nil, tar.Header{Name: "other"})
	for name, damage := range map[string]func(dir string) error{
		"a missing file":   func(dir string) error { return os.Remove(dir + "/app/a.py") },
		"a missing folder": func(dir string) error { return os.RemoveAll(dir + "/app") },
		"an empty file":    func(dir string) error { return os.Truncate(dir+"/app/a.py", 0) },
		"a cut list": func(dir string) error {
			return errors.Join(os.Truncate(dir+"/"+listFile, 8), os.Remove(dir+"/app/a.py"))
		},
		"a killed mending": func(dir string) error { return os.Rename(dir+"/app", filepath.Dir(dir)+"/"+draftFolder) },
	} {
		c := newCache(t)
		dir := must(start(t.Context(), c, data))
		before := must(os.Stat(dir + "/other"))
		must(0, damage(dir))
		must(start(t.Context(), c, data))
		if sizeOf(dir+"/app/a.py") != "100" || !os.SameFile(before, must(os.Stat(dir+"/other"))) || len(leftIn(c)) != 1 {
			t.Errorf("%s: a.py is %s, and the cache has %v", name, sizeOf(dir+"/app/a.py"), leftIn(c))
		}
	}
}

func TestMendingUnderWorkersKeepsWhatAToolHasWrittenAndTakesNoOtherPack(t *testing.T) {
	t.Parallel()
	c, code := newCache(t), fstest.MapFS{"a.pack": {Data: handmade(nil, tar.Header{Name: "notes"})}}
	f := must(Open(code, "a.pack"))
	dir := must(c.Unpack(t.Context(), f, ""))
	f.Close()
	running := Find(dir + "/bin/python")
	must(0, os.WriteFile(dir+"/notes", []byte("tea"), 0o600))
	if must(running.Mend(t.Context())) {
		t.Error("a changed file counts as damage")
	}
	must(0, os.Remove(dir+"/app/a.py"))
	if !must(running.Mend(t.Context())) || sizeOf(dir+"/app/a.py") != "100" || sizeOf(dir+"/notes") != "3" {
		t.Errorf("a.py is %s, and notes %s", sizeOf(dir+"/app/a.py"), sizeOf(dir+"/notes"))
	}
	must(0, os.RemoveAll(dir))
	code["a.pack"].Data = handmade(nil)
	if _, err := running.Mend(t.Context()); err == nil || !strings.Contains(err.Error(), "replaced by another pack") || len(leftIn(c)) > 0 {
		t.Errorf("got %v, and the cache has %v", err, leftIn(c))
	}
}

func TestPruningSparesCopiesInUse(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	c := newCache(t)
	version := func(i int) string {
		dir := must(start(t.Context(), c, handmade(nil, tar.Header{Name: fmt.Sprint(os.Getpid(), i)})))
		must(0, os.Chtimes(dir, time.Time{}, time.Unix(int64(i), 0)))
		return dir
	}
	inUse := []string{version(1), version(2)}
	survivor := exec.Command("sh", "-c", "echo; read line", inUse[1])
	input, output := must(survivor.StdinPipe()), must(survivor.StdoutPipe())
	must(0, survivor.Start())
	defer func() { _ = errors.Join(input.Close(), survivor.Wait()) }()
	must(output.Read(make([]byte, 1)))
	Release(inUse[1])
	var unused []string
	for i := range 6 {
		unused = append(unused, version(3+i))
		Release(unused[i])
	}
	if want := slices.Sorted(slices.Values(slices.Concat(inUse, unused[2:]))); !slices.Equal(leftIn(c), want) {
		t.Errorf("the unpackings have left %v, want %v", leftIn(c), want)
	}
	must(0, c.Prune(t.Context()))
	if want := slices.Sorted(slices.Values(inUse)); !slices.Equal(leftIn(c), want) {
		t.Errorf("pruning has left %v, want %v", leftIn(c), want)
	}
}

func TestUserWithoutAHomeGetsAPrivateTemporaryCache(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	c := newCache(t)
	c.Environments = os.DevNull + "/.cache"
	if dir := must(start(t.Context(), c, handmade(nil))); filepath.Dir(dir) != temporaryCache() {
		t.Errorf("the copy is %s", dir)
	}
	must(0, os.Chmod(temporaryCache(), 0o777))
	if _, err := start(t.Context(), c, handmade(nil)); err == nil || !strings.Contains(err.Error(), "only this user") {
		t.Errorf("a cache that others can write: %v", err)
	}
}

func TestLooseFilesAreNamedByTheirContent(t *testing.T) {
	t.Parallel()
	c, code := newCache(t), fstest.MapFS{"app/a.py": {Data: []byte("1")}}
	for range 2 {
		must(c.Copy(t.Context(), fstest.MapFS{"only.pack": {Data: handmade(nil)}}))
	}
	first := must(c.Copy(t.Context(), code))
	code["b.pack"], code["app/__pycache__/a.pyc"] = &fstest.MapFile{Data: handmade(nil)}, &fstest.MapFile{}
	if again := must(c.Copy(t.Context(), code)); again != first {
		t.Errorf("a pack and bytecode have made the copy %s beside %s", again, first)
	}
	code["app/a.py"].Data = []byte("2")
	if got := must(os.ReadFile(must(c.Copy(t.Context(), code)) + "/app/a.py")); string(got) != "2" {
		t.Errorf("after a change the copy has %q", got)
	}
}
