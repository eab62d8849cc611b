package rpc

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/internal/bucket/report"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const bucketProgressEvery = 250 * time.Millisecond

// bucketBackup is a ClusterBackup that can write to a bucket.
type bucketBackup interface {
	BackupToBucket(ctx context.Context, to files.BucketURL, asked MemoryChoice, p *report.Progress) (report.Backup, error)
}

// BackupToBucket implements snakepitv1.ClusterServer. A client that doesn't read its progress holds up no backup.
func (m *clusterServer) BackupToBucket(
	request *snakepitv1.ClusterBackupToBucketRequest, stream grpc.ServerStreamingServer[snakepitv1.ClusterBackupToBucketResponse],
) error {
	if m.cluster.Backup == nil {
		return errNothingToBackUp()
	}
	b, ok := m.cluster.Backup.(bucketBackup)
	if !ok {
		return errdefs.New(errdefs.Unimplemented, "this host can't write a backup to a bucket")
	}
	to, err := files.ParseBucketURL(request.GetUrl())
	if err != nil {
		return errdefs.New(errdefs.InvalidArguments, "%v", err)
	}
	var progress report.Progress
	var telling sync.WaitGroup
	ctx, end := context.WithCancel(stream.Context())
	telling.Go(func() {
		for sleep.For(ctx, bucketProgressEvery) {
			_ = stream.Send(bucketProgressToWire(&progress)) // fails only when the client is gone
		}
	})
	r, err := b.BackupToBucket(ctx, to, request, &progress)
	end()
	telling.Wait()
	if err != nil {
		return err
	}
	last := bucketProgressToWire(&progress)
	last.Name, last.Lacks, last.Unpruned = r.Name, r.Lacks, r.Unpruned
	last.Memory = &snakepitv1.ClusterBackupMemory{Included: uint64(r.Memory.Included), Lacking: uint64(r.Memory.Lacking), Reasons: r.Memory.Reasons} //nolint:gosec // counts aren't negative
	return stream.Send(last)
}

func bucketProgressToWire(p *report.Progress) *snakepitv1.ClusterBackupToBucketResponse {
	return &snakepitv1.ClusterBackupToBucketResponse{Done: p.Done.Load(), Total: p.Total.Load(), Uploaded: p.Uploaded.Load()}
}
