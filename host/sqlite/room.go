package sqlite

import (
	"context"
	"database/sql"
	"errors"
)

const (
	// keptPages is the free room that stays in the file for the next jobs: 4 MiB.
	keptPages = 1024
	// shrinkStep gives back 32 MiB at most, since all writes wait meanwhile. The file shrinks at the checkpoint.
	shrinkStep = "PRAGMA incremental_vacuum(8192)"
)

// allowShrinking rewrites a file without auto_vacuum: a new one, or one of format 1.
func allowShrinking(ctx context.Context, db *sql.DB) error {
	var mode int
	if err := db.QueryRowContext(ctx, "PRAGMA auto_vacuum").Scan(&mode); err != nil || mode != 0 {
		return err
	}
	_, err := db.ExecContext(ctx, "PRAGMA auto_vacuum = INCREMENTAL; VACUUM")
	return err
}

// shrink is sqlstore.Database.Shrink.
func shrink(ctx context.Context, db *sql.DB) error {
	var free int
	const query = "SELECT freelist_count FROM pragma_freelist_count, pragma_auto_vacuum WHERE auto_vacuum <> 0"
	if err := db.QueryRowContext(ctx, query).Scan(&free); err != nil || free <= keptPages {
		return err
	}
	pages, err := db.QueryContext(ctx, shrinkStep)
	if err != nil {
		return err
	}
	defer pages.Close() //nolint:errcheck // Err has its error.
	for pages.Next() {  // Each row frees a page.
	}
	if err := pages.Err(); err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, "PRAGMA wal_checkpoint(PASSIVE)")
	return err
}

// rewrite is sqlstore.Database.Rewrite. secure_delete wouldn't do: it leaves what was deleted without it, and old copies of moved rows.
func rewrite(ctx context.Context, db *sql.DB) error {
	if _, err := db.ExecContext(ctx, "VACUUM"); err != nil {
		return err
	}
	var isBusy bool
	var frames, moved int
	err := db.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&isBusy, &frames, &moved)
	if err == nil && isBusy {
		return errors.New("a long read, such as a backup, keeps its write-ahead log")
	}
	return err
}
