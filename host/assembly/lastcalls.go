package assembly

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/snakepit-go/snakepit/internal/files"
)

const (
	// lastCallsFile has a header line, and then the engine's LastCalls. It's in the data directory.
	lastCallsFile   = "last-calls"
	lastCallsFormat = 1
)

// lastCallsHeader names the only start that may use the file. A single host wins one election at each start, in
// every release. So the term also shows a start in between by a release that ignores the file.
func lastCallsHeader(generation, term uint64) []byte {
	return fmt.Appendf(nil, "format %d generation %d term %d\n", lastCallsFormat, generation, term)
}

// keepsLastCalls is false for a node of a cluster, whose sessions may be used elsewhere while it's away.
func (h *Host) keepsLastCalls() bool { return h.registry != nil && h.node == nil }

// leaveLastCalls writes the file for the next start. The engine has ended.
func (h *Host) leaveLastCalls(ctx context.Context) {
	if !h.keepsLastCalls() {
		return
	}
	calls, err := h.engine.Handover().LastCalls(context.WithoutCancel(ctx))
	if err == nil && calls != nil {
		now := h.registry.Overview()
		content := append(lastCallsHeader(now.Generation, now.Term+1), calls...)
		err = files.Replace(h.dirs.InData(lastCallsFile), content, files.Options{Sync: files.SyncNothing}) // An empty file is ignored.
	}
	if err != nil {
		h.logger.Warn("the next start won't know how long the sessions have been idle", "error", err)
	}
}

// takeLastCalls gives the engine the file if it's meant for this start, and removes it.
func (h *Host) takeLastCalls(ctx context.Context) {
	path := h.dirs.InData(lastCallsFile)
	content, err := os.ReadFile(path)
	if path == "" || errors.Is(err, fs.ErrNotExist) {
		return
	}
	err = errors.Join(err, os.Remove(path))
	if err == nil && h.keepsLastCalls() {
		now := h.registry.Overview()
		if calls, isForThisStart := bytes.CutPrefix(content, lastCallsHeader(now.Generation, now.Term)); isForThisStart {
			err = h.engine.Handover().TakeLastCalls(ctx, calls)
		}
	}
	if err != nil {
		h.logger.Warn("it isn't known how long the sessions were idle under the last host", "error", err)
	}
}
