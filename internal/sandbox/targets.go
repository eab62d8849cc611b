package sandbox

import (
	"os"
	"time"
)

// LookEvery is how often a host looks whether a path of Policy.Read was replaced.
const LookEvery = time.Second

// Targets are the files and folders to which the paths of Policy.Read lead. A sandbox is bound to those of its start.
type Targets map[string]os.FileInfo

// Look returns the present targets of a policy, and a path whose target isn't the one in t; empty: there is none.
// A path that is missing for the moment keeps its target. Look blocks while a file system doesn't answer.
func (t Targets) Look(policy string) (now Targets, replaced string) {
	parsed, _ := Parse(policy) // Workers refuse a policy that can't be read.
	now = Targets{}
	for _, path := range parsed.Read {
		before, isKnown := t[path]
		if found, err := os.Stat(path); err == nil {
			now[path] = found
		} else if isKnown {
			now[path] = before
		}
		if isKnown && !os.SameFile(before, now[path]) {
			replaced = path
		}
	}
	return now, replaced
}
