package boltfile

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
)

// Salvage visits those rows of a top-level bucket that a damaged file's pages still lead to. bbolt has no
// checksums, so the caller must check each row. A missing file has no rows.
func Salvage(path, bucket string, visit func(key, value []byte)) error {
	f, err := openRegular(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // nothing was written
	st, err := f.Stat()
	if err != nil {
		return err
	}
	m, err := readMeta(f, st.Size())
	if errors.Is(err, ErrTorn) {
		return nil
	}
	if err != nil {
		return err
	}
	m.end = min(m.end, uint64(st.Size())/uint64(m.pageSize)) //nolint:gosec // sizes aren't negative
	v := &verifier{r: f, meta: m, used: make([]bool, m.end)}
	v.salvageTree(m.root, func(row element) {
		if string(row.key) == bucket {
			v.salvageBucket(row.value, func(row element) { visit(row.key, row.value) })
		}
	})
	return nil
}

func (v *verifier) salvageBucket(header []byte, visit func(element)) {
	if len(header) < bucketSize {
		return
	}
	if root := binary.NativeEndian.Uint64(header); root != 0 {
		v.salvageTree(root, visit)
	} else if inline := header[bucketSize:]; len(inline) >= headerSize {
		v.salvagePage(parsePage(inline), visit)
	}
}

// salvageTree ends even if pages form a cycle, since verifier.page returns each page once.
func (v *verifier) salvageTree(id uint64, visit func(element)) {
	if p, err := v.page(id); err == nil {
		v.salvagePage(p, visit)
	}
}

func (v *verifier) salvagePage(p page, visit func(element)) {
	for i := range int(p.count) {
		row, err := p.element(i)
		switch {
		case err != nil:
		case p.kind == branchPage:
			v.salvageTree(row.child, visit)
		default:
			visit(row)
		}
	}
}
