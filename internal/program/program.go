package program

import (
	"os"
	"path/filepath"
	"runtime"
)

// OnPath looks a program up in the folders of PATH, in their order. It ignores relative
// folders: their meaning changes with the current directory.
func OnPath(name string) (path string, ok bool) {
	for _, d := range filepath.SplitList(os.Getenv("PATH")) {
		p := filepath.Join(d, name)
		if st, err := os.Stat(p); err == nil && filepath.IsAbs(p) && Executable(st) {
			return p, true
		}
	}
	return "", false
}

// Executable reports whether a file can be started, according to its mode.
func Executable(st os.FileInfo) bool {
	return st.Mode().IsRegular() && (runtime.GOOS == "windows" || st.Mode()&0o111 != 0)
}
