package postgres

import (
	"context"
	sqldriver "database/sql/driver"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

var errPooled = errors.New("the connection leads to a pooler")

// unprepared returns settings that work behind a pooler. There each transaction may get another session, which lacks the
// last one's prepared statements.
func unprepared(conn pgx.ConnConfig) pgx.ConnConfig {
	if conn.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement {
		conn.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	}
	if conn.DefaultQueryExecMode == pgx.QueryExecModeCacheDescribe && conn.DescriptionCacheCapacity == 0 {
		conn.DefaultQueryExecMode = pgx.QueryExecModeExec
	}
	return conn
}

// preparingConnector prepares statements where a connection has a session of its own. That saves a third of the server's work.
type preparingConnector struct {
	sqldriver.Connector

	pooled sqldriver.Connector
}

func newPreparingConnector(conn pgx.ConnConfig) preparingConnector {
	return preparingConnector{stdlib.GetConnector(conn, stdlib.OptionAfterConnect(refusePooler)), stdlib.GetConnector(unprepared(conn))}
}

// Connect implements driver.Connector.
func (c preparingConnector) Connect(ctx context.Context) (sqldriver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if errors.Is(err, errPooled) {
		return c.pooled.Connect(ctx)
	}
	return conn, err
}

// refusePooler knows a pooler by the process that it names at the start. No session is the client's own, so it makes a number up.
func refusePooler(ctx context.Context, conn *pgx.Conn) error {
	var pid uint32
	err := conn.QueryRow(ctx, "SELECT pg_backend_pid()", pgx.QueryExecModeExec).Scan(&pid)
	if err == nil && pid != conn.PgConn().PID() {
		err = errPooled
	}
	if err != nil {
		_ = conn.Close(ctx) // The first error says more.
	}
	return err
}
