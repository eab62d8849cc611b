package userfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Home is the user's home folder, as an environment has it; empty: it has none.
func Home(getenv func(string) string) string {
	if home := getenv("HOME"); home != "" {
		return home
	}
	return getenv("USERPROFILE") // of Windows
}

// Expand puts the home folder in the place of a leading ~, as a shell does. Shells leave
// the ~ of --data-dir=~/state and of KNOB=~/state alone, and files know no shell. A name
// like ~notes.txt, without a separator, is that of a file.
func Expand(path, home string) (string, error) {
	rest, ok := strings.CutPrefix(path, "~")
	if !ok {
		return path, nil
	}
	user, below, separated := cutFolder(rest)
	switch {
	case user != "" && !separated:
		return path, nil
	case user != "":
		return "", fmt.Errorf("%s: only your own home folder has the short form ~; write the path in full, or ./%[1]s for a folder that is called ~%[2]s", path, user)
	case home == "":
		return "", errors.New(path + ": the home folder isn't known, because HOME isn't set; write the path in full")
	}
	return filepath.Join(home, below), nil
}

// ExpandFolder is Expand for a path that names a folder. ~name can't be a file then, and
// is an error.
func ExpandFolder(path, home string) (string, error) {
	if user, ok := strings.CutPrefix(path, "~"); ok && user != "" {
		if _, _, separated := cutFolder(user); !separated {
			_, err := Expand(path+"/", home)
			return "", err
		}
	}
	return Expand(path, home)
}

// cutFolder cuts a path at its first separator.
func cutFolder(path string) (first, rest string, found bool) {
	for i := range len(path) {
		if os.IsPathSeparator(path[i]) { // a slash is one everywhere
			return path[:i], path[i+1:], true
		}
	}
	return path, "", false
}
