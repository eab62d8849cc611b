package sqlstore

import (
	"context"
	"database/sql"
	"path/filepath"
	"testing"

	_ "modernc.org/sqlite"
)

func TestSQLiteTransactionStoresNothingOnceItsContextHasEnded(t *testing.T) {
	t.Parallel()
	file, err := sql.Open("sqlite", filepath.Join(t.TempDir(), "jobs.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	file.SetMaxOpenConns(1)
	db := Database{Writer: file, Reader: file}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	tx, err := db.begin(ctx)
	if err == nil {
		err = db.in(tx).exec(ctx, commitsTable)
	}
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	if tx.commit(ctx) == nil {
		t.Error("the commit has succeeded")
	}
	tx.close(ctx)
	var tables int
	if err := db.reads().one(t.Context(), []any{&tables}, "SELECT count(*) FROM sqlite_schema"); err != nil || tables != 0 {
		t.Errorf("the file has %d tables and indexes, %v", tables, err)
	}
}
