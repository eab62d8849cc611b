package sandbox

import (
	"encoding/json"
	"errors"
	"strings"
)

// The levels of a sandbox.
const (
	Landlock   = "landlock"   // Landlock and seccomp
	Namespaces = "namespaces" // both of these, inside namespaces with a root of their own
)

// Required is the value of Policy.Namespaces with which a worker doesn't start without them.
const Required = "required"

// Policy says what confined code may do. A limit of zero means that there is none.
type Policy struct {
	Read       []string `json:"read,omitempty"`    // absolute paths
	Closed     []string `json:"closed,omitempty"`  // the host's own paths, which the launcher adds
	Code       []string `json:"code,omitempty"`    // folders that join sys.path once the process is confined
	Preload    []string `json:"preload,omitempty"` // trusted modules
	Namespaces string   `json:"namespaces,omitempty"`
	Memory     int64    `json:"memory,omitempty"` // bytes
	Processes  int      `json:"processes,omitempty"`
	OpenFiles  int      `json:"open_files,omitempty"`
	CPUSeconds float64  `json:"cpu_seconds,omitempty"` // for one call
	FileSize   int64    `json:"file_size,omitempty"`
	FolderSize int64    `json:"folder_size,omitempty"`
	Output     int64    `json:"output,omitempty"`     // bytes for one call
	Supervised bool     `json:"supervised,omitempty"` // the worker is trusted, and confines a child
}

// Parse is the inverse of [Policy.String]. It refuses an unknown field and a negative limit, which would limit nothing.
func Parse(text string) (Policy, error) {
	var p Policy
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&p); err != nil {
		return p, err
	}
	if min(p.Memory, p.FileSize, p.FolderSize, p.Output) < 0 || min(p.Processes, p.OpenFiles) < 0 || p.CPUSeconds < 0 {
		return p, errors.New("a limit is negative")
	}
	return p, nil
}

// String returns the policy as JSON.
func (p Policy) String() string {
	text, _ := json.Marshal(p) //nolint:errchkjson // the number is finite
	return string(text)
}
