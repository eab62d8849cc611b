package sqlite

import (
	"context"
	sqldriver "database/sql/driver"
	"fmt"
)

// maxKept bounds the statements that one connection keeps.
const maxKept = 256

// keepingConnector makes connections that keep their prepared statements. The driver would compile each statement for each
// use, which takes more than a third of a job's CPU time.
type keepingConnector struct{ sqldriver.Connector }

// plainConn lacks the driver's QueryContext and ExecContext, so database/sql prepares each statement.
type plainConn interface {
	sqldriver.Conn
	sqldriver.ConnBeginTx
	sqldriver.ConnPrepareContext
	sqldriver.SessionResetter
	sqldriver.Validator
}

type plainStmt interface {
	sqldriver.Stmt
	sqldriver.StmtExecContext
	sqldriver.StmtQueryContext
}

// Connect implements driver.Connector.
func (c keepingConnector) Connect(ctx context.Context) (sqldriver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	plain, ok := conn.(plainConn)
	if !ok {
		return nil, fmt.Errorf("SQLite's connection is a %T", conn)
	}
	return &keepingConn{plainConn: plain, idle: map[string]plainStmt{}}, nil
}

// keepingConn is used by one goroutine at a time, as each driver.Conn is.
type keepingConn struct {
	plainConn

	idle map[string]plainStmt
}

// PrepareContext implements driver.ConnPrepareContext.
func (c *keepingConn) PrepareContext(ctx context.Context, query string) (sqldriver.Stmt, error) {
	if kept := c.idle[query]; kept != nil {
		delete(c.idle, query)
		return keptStmt{plainStmt: kept, conn: c, query: query}, nil
	}
	stmt, err := c.plainConn.PrepareContext(ctx, query)
	if plain, ok := stmt.(plainStmt); ok && err == nil {
		return keptStmt{plainStmt: plain, conn: c, query: query}, nil
	}
	return stmt, err
}

// Close implements driver.Conn.
func (c *keepingConn) Close() error {
	c.closeIdle()
	return c.plainConn.Close()
}

func (c *keepingConn) closeIdle() {
	for _, stmt := range c.idle {
		_ = stmt.Close() // Its error is that of its last use.
	}
	clear(c.idle)
}

type keptStmt struct {
	plainStmt

	conn  *keepingConn
	query string
}

// Close gives the statement back to its connection.
func (s keptStmt) Close() error {
	if len(s.conn.idle) >= maxKept || s.conn.idle[s.query] != nil {
		s.conn.closeIdle()
	}
	s.conn.idle[s.query] = s.plainStmt
	return nil
}
