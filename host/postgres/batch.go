package postgres

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/snakepit-go/snakepit/internal/jobstore/sqlstore"
)

// sendAll is sqlstore.Database.SendAll.
func sendAll(ctx context.Context, conn *sql.Conn, all []sqlstore.Statement) error {
	var batch pgx.Batch
	for _, s := range all {
		queued := batch.Queue(s.Query, s.Args...)
		if s.Scan != nil {
			queued.Query(func(rows pgx.Rows) error { return scanAll(rows, s.Scan) })
		}
	}
	return conn.Raw(func(raw any) error {
		own, _ := raw.(*stdlib.Conn) // Open has made it.
		return own.Conn().SendBatch(ctx, &batch).Close()
	})
}

func scanAll(rows pgx.Rows, scan func(sqlstore.Row) error) error {
	for rows.Next() {
		if err := scan(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}
