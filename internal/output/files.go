package output

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/proto/values"
)

// filesOf finds a result that is a file, or a list of files.
func filesOf(payload []byte) (all []values.File) {
	if f, ok := values.FileOf(payload); ok {
		return []values.File{f}
	}
	const head = 12 // of a list and its first key
	if !bytes.Contains(payload[:min(len(payload), head)], []byte("$file")) || values.DecodeStrict(payload, &all) != nil {
		return nil
	}
	return all
}

// save writes files, and prints their paths. Only a path that the user has named replaces a file.
func (p *Printer) save(files []values.File, payload []byte) error {
	if content, ok := plain(payload).([]byte); ok {
		files = []values.File{{Name: "result", Content: content}}
	} else if picture := media.PNG(payload); picture != nil {
		files = []values.File{{Name: "result.png", Content: picture}}
	}
	if len(files) == 0 {
		return p.saveInner(payload)
	}
	return p.write(files)
}

// saveInner prints a result, and writes the files that it holds, such as a cell's pictures.
func (p *Printer) saveInner(payload []byte) error {
	printed := writeIndented(p.Out, payload)
	var result any
	_ = values.Decode(payload, &result) // what can't be decoded holds no files
	files := innerFiles(result)
	if len(files) == 0 {
		return errors.Join(printed, Usagef("--save: the result is neither bytes nor files, and holds no file"))
	}
	beside := Printer{Out: p.Err, Save: p.Save} // standard output has the result
	return errors.Join(printed, beside.write(files))
}

func innerFiles(value any) (all []values.File) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			all = append(all, innerFiles(item)...)
		}
	case values.Tuple:
		return innerFiles([]any(v))
	case values.Map:
		for _, entry := range v {
			all = append(all, innerFiles(entry.Value)...)
		}
	case map[string]any:
		name, hasName := v["$file"].(string)
		if content, hasContent := v["content"].([]byte); hasName && hasContent {
			return []values.File{{Name: name, Content: content}}
		}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			all = append(all, innerFiles(v[key])...)
		}
	}
	return all
}

func (p *Printer) write(files []values.File) error {
	st, err := os.Stat(p.Save)
	folderExists := err == nil && st.IsDir()
	isFolder := p.Save == "" || len(files) > 1 || strings.HasSuffix(p.Save, "/") || folderExists
	if !isFolder {
		err := os.WriteFile(p.Save, files[0].Content, 0o666) //nolint:gosec // the umask decides
		return p.printPath(p.Save, err)
	}
	for _, f := range files {
		if err := p.printPath(create(filepath.Clean(p.Save), f)); err != nil {
			return err
		}
	}
	return nil
}

func (p *Printer) printPath(path string, err error) error {
	if err != nil {
		return err
	}
	if p.JSON {
		return JSONLine(p.Out, path)
	}
	_, err = fmt.Fprintln(p.Out, path)
	return err
}

// create writes a new file into a folder. The name that the tool has given to the file can't
// lead out of the folder, or make the file a hidden one.
func create(dir string, f values.File) (string, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil { //nolint:gosec // the umask decides
		return "", err
	}
	name := cmp.Or(strings.TrimLeft(Cell(filepath.Base(f.Name)), `.-/\`), "result")
	path := filepath.Join(dir, name)
	for n := 2; ; n++ {
		out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666) //nolint:gosec // as above
		if err == nil {
			_, err = out.Write(f.Content)
			return path, errors.Join(err, out.Close())
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", err
		}
		path = filepath.Join(dir, fmt.Sprint(strings.TrimSuffix(name, filepath.Ext(name)), "-", n, filepath.Ext(name)))
	}
}
