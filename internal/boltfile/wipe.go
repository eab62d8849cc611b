package boltfile

import (
	"bytes"
	"os"
)

// wipeStep is how many bytes one call of WipeFree looks at.
const wipeStep = 4 << 20

// WipeFree writes zeros over the pages of an open bbolt file that neither of its two metas leads to. So a row that was deleted
// two transactions ago leaves the file. It works on some megabytes from the offset at, and returns the next offset; zero: the
// file has ended. The zeros are durable on return.
//
// No write of bbolt's may run meanwhile, and no read that began before the last write. Errors: [ErrTorn], after which nothing
// has changed, and those of the operating system.
func WipeFree(file *os.File, at int64) (next int64, _ error) {
	st, err := file.Stat()
	if err != nil {
		return 0, err
	}
	newest, err := readMeta(file, st.Size())
	if err != nil {
		return 0, err
	}
	pageSize := int64(newest.pageSize)
	used, err := usedPages(file, pageSize, st.Size())
	if err != nil {
		return 0, err
	}
	page, zeros := make([]byte, pageSize), make([]byte, pageSize)
	for next = at; next < at+wipeStep && next+pageSize <= st.Size(); next += pageSize {
		if used[next/pageSize] {
			continue
		}
		if _, err := file.ReadAt(page, next); err != nil {
			return 0, err
		}
		if bytes.Equal(page, zeros) {
			continue
		}
		if _, err := file.WriteAt(zeros, next); err != nil {
			return 0, err
		}
	}
	if next+pageSize > st.Size() {
		next = 0
	}
	return next, file.Sync()
}

// usedPages includes the pages of the older meta, since bbolt falls back on that one if the newer is damaged.
func usedPages(file *os.File, pageSize, size int64) ([]bool, error) {
	used := make([]bool, max(size/pageSize, 2))
	used[0], used[1] = true, true
	for _, at := range []int64{0, pageSize} {
		m, isValid, err := metaAt(file, at)
		if err != nil {
			return nil, err
		}
		if !isValid || m.end > uint64(len(used)) {
			return nil, torn("the meta at offset %d isn't valid", at)
		}
		v := &verifier{r: file, meta: m, used: make([]bool, m.end)}
		if err := v.tree(m.root, span{}, 0); err != nil {
			return nil, err
		}
		if m.freelist != noFreelist {
			if _, err := v.page(m.freelist); err != nil {
				return nil, err
			}
		}
		for id, isUsed := range v.used {
			used[id] = used[id] || isUsed
		}
	}
	return used, nil
}
