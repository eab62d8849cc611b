package discover

import (
	"os"
	"path/filepath"
	"strings"
)

// StateDir returns the data directory to use for dir, an absolute path. Earlier versions took the ~ of
// ~/state for a folder's name. A host goes on with the folder that such a version made, until that folder is
// moved to the user's home. in lists the folders in which the folder ~ may lie; "." is the current folder.
func StateDir(dir, home string, in ...string) string {
	below, isBelow := strings.CutPrefix(dir, home+string(filepath.Separator))
	if _, err := os.Stat(dir); err == nil || home == "" || !isBelow {
		return dir
	}
	for _, folder := range in {
		old, err := filepath.Abs(filepath.Join(folder, "~", below))
		if err != nil {
			continue
		}
		if _, err := os.Stat(old); err == nil {
			return old
		}
	}
	return dir
}
