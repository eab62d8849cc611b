package adaptercode

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// warningsFile is in a host's data directory. The new process of an upgrade writes it, and the command that has
// asked for the upgrade reads it: the old process between them may be of a version that passes nothing on.
const warningsFile = "upgrade-warnings.json"

type warnings struct {
	PID   int      `json:"pid"`
	Texts []string `json:"warnings"`
}

// WriteWarnings leaves the failures of this process's trials in a data directory. Without any it leaves no file.
func WriteWarnings(dataDir string, texts []string) {
	path := filepath.Join(dataDir, warningsFile)
	if len(texts) == 0 {
		_ = os.Remove(path) // it's usually missing
		return
	}
	content, _ := json.Marshal(warnings{os.Getpid(), texts}) // texts always encode
	_ = os.WriteFile(path, content, 0o600)                   // the log has them too
}

// ReadWarnings returns what the process pid has written, if this user can read that data directory.
func ReadWarnings(dataDir string, pid int) []string {
	var w warnings
	content, err := os.ReadFile(filepath.Clean(filepath.Join(dataDir, warningsFile)))
	if err != nil || json.Unmarshal(content, &w) != nil || w.PID != pid {
		return nil
	}
	return w.Texts
}
