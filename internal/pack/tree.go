package pack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
)

const (
	// listFile has the size and the path of each entry of a copy. A zero byte follows each, and a second one the last.
	listFile = ".snakepit-files"
	// folderSize stands for a folder in that list.
	folderSize = -1
	// missing stands for the size of an entry that a copy lacks.
	missing = "missing"
	// folderMode lets a host use the copy that another user has made while an image was built.
	folderMode = 0o755
)

// tree is a copy while it's written. It makes no links, so a path that is local by its text stays inside.
type tree struct {
	dir    string
	list   []byte
	buffer []byte
}

// newTree makes the folder dir. That is the first entry, so no list is empty.
func newTree(ctx context.Context, dir string) (*tree, error) {
	t := &tree{dir: dir, buffer: make([]byte, 256<<10)}
	return t, t.add(ctx, ".", fs.ModeDir, nil)
}

func (t *tree) add(ctx context.Context, name string, mode fs.FileMode, content io.Reader) error {
	if err := checkPath(name); err != nil {
		return err
	}
	size, err := t.create(ctx, filepath.Join(t.dir, name), mode, content)
	t.list = fmt.Appendf(t.list, "%d %s\x00", size, name)
	return err
}

func (t *tree) create(ctx context.Context, path string, mode fs.FileMode, content io.Reader) (size int64, err error) {
	if mode.IsDir() {
		return folderSize, os.Mkdir(path, folderMode)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, bundle.PlainMode(mode))
	if err != nil {
		return 0, err
	}
	size, err = copyUntil(ctx, file, content, t.buffer)
	return size, cmp.Or(err, file.Close())
}

// publish makes dir a whole copy. If dir exists, workers may run in it, so only its damaged entries are replaced.
func (t *tree) publish(dir string, of content) error {
	if err := os.WriteFile(filepath.Join(t.dir, listFile), append(t.list, 0), bundle.PlainMode(0)); err != nil {
		return err
	}
	if _, err := os.Lstat(dir); err != nil {
		return os.Rename(t.dir, dir)
	}
	for name := range of.damaged(dir, string(t.list)) {
		if err := os.Rename(filepath.Join(t.dir, name), filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return os.Rename(filepath.Join(t.dir, listFile), filepath.Join(dir, listFile))
}

// IsCopy reports whether a folder is a copy in a cache.
func IsCopy(dir string) bool { return exists(filepath.Join(dir, listFile)) }

// firstDamaged returns an entry of a copy that is missing or has another size; empty: the copy is whole. That finds
// the work of a cleaner of old files, and of a power cut, against which an unpacking doesn't sync.
func (of content) firstDamaged(dir string) string {
	list, _ := os.ReadFile(filepath.Join(dir, listFile)) // a missing list is damaged
	if !strings.HasSuffix(string(list), "\x00\x00") {
		return listFile
	}
	for name := range of.damaged(dir, string(list)) {
		return cmp.Or(name, listFile)
	}
	return ""
}

func (of content) damaged(dir, list string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for entry := range strings.SplitSeq(strings.TrimRight(list, "\x00"), "\x00") {
			size, name, _ := strings.Cut(entry, " ")
			has := sizeOf(dir + "/" + name)
			isDamaged := has == missing || has != size && !of.keepsChanged
			if isDamaged && !yield(name) {
				return
			}
		}
	}
}

func sizeOf(path string) string {
	st, err := os.Lstat(path)
	switch {
	case err != nil:
		return missing
	case st.IsDir():
		return strconv.Itoa(folderSize)
	}
	return strconv.FormatInt(st.Size(), 10)
}

// copyUntil is io.CopyBuffer that stops when ctx ends.
func copyUntil(ctx context.Context, w io.Writer, r io.Reader, buffer []byte) (total int64, err error) {
	const step = 16 << 20
	for ctx.Err() == nil {
		n, err := io.CopyBuffer(struct{ io.Writer }{w}, io.LimitReader(r, step), buffer) // A file's ReadFrom would ignore the buffer.
		total += n
		if err != nil || n < step {
			return total, err
		}
	}
	return total, ctx.Err()
}
