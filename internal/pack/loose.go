package pack

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const looseName = "the program's Python code"

// Copy returns a folder that has the files of fsys, without packs, bytecode and .venv. It reads all of
// them each time, since their hash names the folder.
func (c Cache) Copy(ctx context.Context, fsys fs.FS) (string, error) {
	hash, size, err := hashFiles(ctx, fsys)
	if err != nil {
		return "", errdefs.Wrap(errdefs.InvalidConfig, err, "read %s", looseName)
	}
	fill := func(ctx context.Context, t *tree) error {
		err := eachFile(fsys, func(name string, st fs.FileInfo, content io.Reader) error {
			return t.add(ctx, name, st.Mode(), content)
		})
		if err != nil {
			return err
		}
		written, _, err := hashFiles(ctx, os.DirFS(t.dir))
		if err == nil && written != hash {
			return Refusef("try again", "%s has changed while it was read", looseName)
		}
		return err
	}
	of := content{name: looseName, hash: hash, size: size, fill: fill}
	dir, err := c.ensure(ctx, of)
	if err != nil {
		return "", err
	}
	c.remember(dir, of, nil)
	return dir, nil
}

func hashFiles(ctx context.Context, fsys fs.FS) (hash string, size int64, err error) {
	sum := sha256.New()
	entries := 0
	err = eachFile(fsys, func(name string, st fs.FileInfo, content io.Reader) error {
		entries++
		if err := checkLimits("it", entries, size+st.Size()); err != nil {
			return err
		}
		if st.IsDir() {
			_, err := fmt.Fprintf(sum, "%q\n", name)
			return err
		}
		size += st.Size()
		_, _ = fmt.Fprintf(sum, "%q %d %d\n", name, bundle.PlainMode(st.Mode()), st.Size()) // a hash doesn't fail
		_, err := copyUntil(ctx, sum, content, nil)
		return err
	})
	return hex.EncodeToString(sum.Sum(nil)), size, err
}

// eachFile visits the files and folders that a copy gets. A link to a file stands for that file.
func eachFile(fsys fs.FS, visit func(name string, st fs.FileInfo, content io.Reader) error) error {
	return fs.WalkDir(fsys, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if e.Name() == "__pycache__" || e.Name() == ".venv" || IsFile(fsys, name) {
			return Skip(e)
		}
		st, err := fs.Stat(fsys, name)
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return visit(name, st, nil)
		case !st.Mode().IsRegular():
			return fmt.Errorf("%s is a link to a folder, or a device", name)
		}
		file, err := fsys.Open(name)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }() // it was only read
		return visit(name, st, file)
	})
}

// Skip returns what makes fs.WalkDir leave out an entry, and nothing beside it.
func Skip(e fs.DirEntry) error {
	if e.IsDir() {
		return fs.SkipDir
	}
	return nil
}
