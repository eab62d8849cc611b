// Package report says how a backup to a bucket is going, and what came of it. The doors import it in place of
// package bucket, which reads registries and so brings Raft along.
package report

import (
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// Progress counts the bytes of a backup. Any goroutine may read it.
type Progress struct {
	Total    atomic.Int64 // grows while the backup finds its parts
	Done     atomic.Int64 // the part of Total that is in the bucket, or on its way
	Uploaded atomic.Int64
}

// Backup describes a backup that was written.
type Backup struct {
	Name     string
	Began    time.Time // the backup has all that was acknowledged before
	Memory   checkpoint.BackupReport
	Lacks    string // empty: the backup is whole
	Unpruned string // why old backups or chunks are left; empty: none are
}
