package client

import (
	"context"
	"errors"
	"fmt"
	"io"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// backupPiece is how many bytes of a backup one message has.
const backupPiece = 32 << 10

// RestoreOptions say which sessions are taken from a backup. The zero value takes all sessions
// that aren't open.
type RestoreOptions struct {
	Sessions []string // ids; none: all of the backup
	// Replace gives open sessions the backup's state too. They lose what they have in a worker's
	// memory, and a worker that runs one of their calls is killed.
	Replace    bool
	OnProgress func(*snakepitv1.ClusterRestoreResponse) // may be nil
}

// RestoreSessions takes sessions with their state from what [Client.Backup] wrote, while the
// host or its cluster goes on. They get their memory too if the backup includes it.
// It blocks until the sessions are on disk; ctx bounds that. Nothing
// changes unless the backup is whole. After an error, the restore has come at least as far as the
// counts say, and it can be repeated.
//
// Errors: invalid_arguments for what isn't a whole backup; session_not_found for an id that the
// backup lacks; session_quota; disk_full; version_mismatch and unimplemented while a node runs an earlier
// version; those of a write; those of the reader backup.
func (c *Client) RestoreSessions(ctx context.Context, backup io.Reader, o RestoreOptions) (counts *snakepitv1.ClusterRestoreResponse, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.cluster().Restore(ctx)
	if err != nil {
		return nil, err
	}
	if err := sendBackup(stream, backup, o); err != nil && !errors.Is(err, io.EOF) { // EOF: the host refused it, and Recv returns the reason
		return nil, err
	}
	err = follow(stream, func(step *snakepitv1.ClusterRestoreResponse) {
		counts = step
		if o.OnProgress != nil {
			o.OnProgress(step)
		}
	})
	return counts, err
}

func sendBackup(to snakepitv1.Cluster_RestoreClient, backup io.Reader, o RestoreOptions) error {
	if err := to.Send(&snakepitv1.ClusterRestoreRequest{Sessions: o.Sessions, Replace: o.Replace}); err != nil {
		return err
	}
	for {
		piece := make([]byte, backupPiece) // gRPC may keep a message that it has sent
		n, err := backup.Read(piece)
		if err := to.Send(&snakepitv1.ClusterRestoreRequest{Data: piece[:n]}); err != nil {
			return err
		}
		if errors.Is(err, io.EOF) {
			return to.CloseSend()
		}
		if err != nil {
			return fmt.Errorf("read the backup: %w", err)
		}
	}
}
