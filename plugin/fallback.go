package plugin

import (
	"io"
	"os"
	"path/filepath"
)

// fallbackFile says why a worker was executed in spite of start: fork. It's in the worker's folder, so
// that a host which reattaches the worker knows the reason too.
const fallbackFile = "not-forked"

func (p *process) noteFallback(reason string) {
	_ = os.WriteFile(filepath.Join(p.base.Dir, fallbackFile), []byte(reason), 0o600) // the log has it too
}

// fallback returns the noted reason. It's empty for a forked worker.
func (p *process) fallback() string {
	file, err := os.Open(filepath.Join(p.base.Dir, fallbackFile))
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()                      // it was only read
	reason, _ := io.ReadAll(io.LimitReader(file, maxReason)) // a part of it will do
	return clean(string(reason), maxReason)
}

func (f *forkserver) reportFallback() {
	f.owner.l.notify(f.logger(), "workers can't be forked; they are executed, as with start: exec: "+f.unfit)
}
