package assembly

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/files"
)

const (
	// lastCallsFile has a header line, and then the engine's LastCalls. It's in the data directory.
	lastCallsFile   = "last-calls"
	lastCallsFormat = 2 // 1 has no checksum
)

// lastCallsHeader names the only start that may use the file. A single host wins one election at each start, in
// every release. So the term also shows a start in between by a release that ignores the file.
func lastCallsHeader(generation, term uint64, calls []byte) []byte {
	return fmt.Appendf(nil, "format %d generation %d term %d sum %08x\n", lastCallsFormat, generation, term, crc32.ChecksumIEEE(calls))
}

// lastCallsFor returns the times in a file, unless that is damaged or meant for another start. A wrong time could
// let a session expire early.
func lastCallsFor(generation, term uint64, content []byte) (calls []byte, ok bool) {
	_, calls, _ = bytes.Cut(content, []byte("\n"))
	format1 := fmt.Appendf(nil, "format 1 generation %d term %d\n", generation, term)
	return calls, bytes.HasPrefix(content, lastCallsHeader(generation, term, calls)) || bytes.HasPrefix(content, format1)
}

// lastCalls passes the times of the sessions' last calls from one start to the next.
type lastCalls struct {
	path     string        // empty: the host has no data directory
	registry *cluster.Node // nil also for a node of a cluster, whose sessions may be used elsewhere while it's away
	engine   *host.Host
	logger   hclog.Logger
}

// leave writes the file for the next start. The engine has ended.
func (l *lastCalls) leave(ctx context.Context) {
	if l.registry == nil {
		return
	}
	calls, err := l.engine.Handover().LastCalls(context.WithoutCancel(ctx))
	if err == nil && calls != nil {
		now := l.registry.Overview()
		content := append(lastCallsHeader(now.Generation, now.Term+1, calls), calls...)
		err = files.Replace(l.path, content, files.Options{Sync: files.SyncNothing}) // An empty file is ignored.
	}
	if err != nil {
		l.logger.Warn("the next start won't know how long the sessions have been idle", "error", err)
	}
}

// take gives the engine the file if it's meant for this start, and removes it.
func (l *lastCalls) take(ctx context.Context) {
	content, err := os.ReadFile(l.path)
	if l.path == "" || errors.Is(err, fs.ErrNotExist) {
		return
	}
	err = errors.Join(err, os.Remove(l.path))
	if err == nil && l.registry != nil {
		now := l.registry.Overview()
		if calls, isForThisStart := lastCallsFor(now.Generation, now.Term, content); isForThisStart {
			err = l.engine.Handover().TakeLastCalls(ctx, calls)
		}
	}
	if err != nil {
		l.logger.Warn("it isn't known how long the sessions were idle under the last host", "error", err)
	}
}
