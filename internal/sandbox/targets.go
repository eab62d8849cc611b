package sandbox

import "time"

// LookEvery is how often a host looks whether a path of Policy.Read was replaced.
const LookEvery = time.Second

// Targets names the file or folder to which each path of Policy.Read leads, as proto/SANDBOX.md says.
// A sandbox is bound to the targets of its start.
type Targets map[string]string

// Look returns the present targets of a policy. A path that leads nowhere keeps its target in t, and the error
// is that of such a path. Look blocks while a file system doesn't answer.
func (t Targets) Look(policy string) (now Targets, missing error) {
	parsed, _ := Parse(policy) // Workers refuse a policy that can't be read.
	now = Targets{}
	for _, path := range parsed.Read {
		target, err := targetOf(path)
		if err != nil {
			target, missing = t[path], err
		}
		if target != "" {
			now[path] = target
		}
	}
	return now, missing
}

// Replaced returns a path that has one target in t and another in other; empty: there is none.
func (t Targets) Replaced(other Targets) string {
	for path, target := range t {
		if found, ok := other[path]; ok && found != target {
			return path
		}
	}
	return ""
}
