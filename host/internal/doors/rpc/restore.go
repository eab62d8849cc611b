package rpc

import (
	"context"
	"io"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// restoreReportEvery is the shortest time between two reports of a restore's progress.
const restoreReportEvery = 100 * time.Millisecond

// A ClusterRestore is a [ClusterBackup] that takes sessions from a backup while it runs.
type ClusterRestore interface {
	// RestoreSessions blocks until the sessions are on disk. The counts are valid with an error too.
	RestoreSessions(ctx context.Context, backup io.Reader, how driver.SessionRestore) (driver.RestoreCounts, error)
}

type restoreStream = grpc.BidiStreamingServer[snakepitv1.ClusterRestoreRequest, snakepitv1.ClusterRestoreResponse]

// Restore implements snakepitv1.ClusterServer. It takes one backup at a time, since each is held
// in memory.
func (m *clusterServer) Restore(stream restoreStream) error {
	registry, ok := m.cluster.Backup.(ClusterRestore)
	if !ok {
		e := errdefs.New(errdefs.Conflict, "this host keeps its sessions in memory, and takes none from a backup")
		e.Hint = "start it with a data directory: --data-dir DIR"
		return e
	}
	if !m.restoring.CompareAndSwap(false, true) {
		return errdefs.New(errdefs.Conflict, "this host is restoring another backup")
	}
	defer m.restoring.Store(false)
	first, err := stream.Recv()
	if err != nil {
		return errdefs.Wrap(errdefs.InvalidArguments, err, "no backup was sent")
	}
	reported := time.Now()
	how := driver.SessionRestore{Replace: first.GetReplace(), OnSession: func(_ *driver.Session, counts driver.RestoreCounts) {
		if time.Since(reported) >= restoreReportEvery {
			reported = time.Now()
			reportRestore(stream, counts)
		}
	}}
	for _, id := range first.GetSessions() {
		how.Only = append(how.Only, driver.SessionID(id))
	}
	counts, err := registry.RestoreSessions(stream.Context(), &backupReader{stream, first.GetData()}, how)
	reportRestore(stream, counts)
	return err
}

func reportRestore(to restoreStream, c driver.RestoreCounts) {
	_ = to.Send(&snakepitv1.ClusterRestoreResponse{Total: c.Total, Restored: c.Restored, Kept: c.Kept, WithoutMemory: c.WithoutMemory}) // fails only when the client is gone
}

// backupReader reads the pieces of a backup that a client sends.
type backupReader struct {
	from restoreStream
	rest []byte
}

// Read implements io.Reader.
func (r *backupReader) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		next, err := r.from.Recv()
		if err != nil {
			return 0, err
		}
		r.rest = next.GetData()
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
