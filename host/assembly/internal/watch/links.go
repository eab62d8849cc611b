package watch

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// maxLinks bounds the symbolic links of one path, as the kernel does.
const maxLinks = 40

// follow gives the real path, and notes each symbolic link on the way to it. Kubernetes and
// release tools put new files in place by replacing such a link (..data, current): no event
// tells of that in the folder that it led to.
func (w *Watcher) follow(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	for range maxLinks {
		link, rest, err := firstLink(path)
		if err != nil || link == "" {
			return path, err
		}
		w.notice(link)
		target, err := os.Readlink(link)
		if err != nil {
			return "", err
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(link), target)
		}
		path = filepath.Join(target, rest)
	}
	return "", errors.New("too many symbolic links: " + path)
}

// firstLink splits a path at its first part that is a symbolic link; link is empty if there is
// none.
func firstLink(path string) (link, rest string, err error) {
	volume := filepath.VolumeName(path)
	separator := string(filepath.Separator)
	parts := strings.Split(strings.Trim(path[len(volume):], separator), separator)
	at := volume + separator
	for i, part := range parts {
		at = filepath.Join(at, part)
		st, err := os.Lstat(at)
		if err != nil {
			return "", "", err
		}
		if st.Mode()&fs.ModeSymlink != 0 {
			return at, filepath.Join(parts[i+1:]...), nil
		}
	}
	return "", "", nil
}

// notice has a change of one path count, whatever its name. Its folder may be one that can't be
// watched, like those above a home: what is in it then changes unseen.
func (w *Watcher) notice(path string) {
	w.alone[path] = true
	folder := filepath.Dir(path)
	if w.watched[folder] == nil {
		_ = w.startWatch(folder) // see above
	}
}
