package sqlstore

import (
	"context"
	"database/sql"
)

// transaction is ended by close, which rolls back what isn't committed.
type transaction interface {
	runner
	commit(ctx context.Context) error
	close(ctx context.Context)
}

// begin starts a transaction that takes as few round trips as it can. Under load, each waits for a core on both sides.
func (d *Database) begin(ctx context.Context) (transaction, error) {
	if !d.IsShared {
		tx, err := d.beginDirect(ctx)
		if err != nil {
			return nil, err
		}
		return uninterrupted{tx}, nil
	}
	conn, err := d.Writer.Conn(ctx)
	if err != nil {
		return nil, err
	}
	return &pipeline{conn: conn, sendAll: d.SendAll, queued: []Statement{{Query: "BEGIN ISOLATION LEVEL READ COMMITTED"}}}, nil
}

// beginDirect starts a transaction whose statements may need the tables that it makes. Like begin, it asks PostgreSQL for
// READ COMMITTED. With a stricter default, the snapshot would be older than the writers' lock.
func (d *Database) beginDirect(ctx context.Context) (transaction, error) {
	var options sql.TxOptions
	if d.IsShared {
		options.Isolation = sql.LevelReadCommitted
	}
	tx, err := d.Writer.BeginTx(ctx, &options)
	if err != nil {
		return nil, err
	}
	return directTransaction{direct{tx}, tx}, nil
}

type directTransaction struct {
	direct

	tx *sql.Tx
}

func (t directTransaction) commit(context.Context) error { return t.tx.Commit() }

func (t directTransaction) close(context.Context) { _ = t.tx.Rollback() } // It fails after a commit, and with a lost connection.

// uninterrupted lets each statement run to its end, since SQLite's driver starts a goroutine for a statement that can be
// interrupted. The end of the context of begin still rolls the transaction back, and fails its next statement.
type uninterrupted struct{ transaction }

func (t uninterrupted) queue(ctx context.Context, s Statement) error {
	return t.transaction.queue(context.WithoutCancel(ctx), s)
}

// pipeline holds statements back until one of their results is needed.
type pipeline struct {
	conn        *sql.Conn
	sendAll     func(context.Context, *sql.Conn, []Statement) error
	queued      []Statement
	isCommitted bool
}

func (p *pipeline) queue(_ context.Context, s Statement) error {
	p.queued = append(p.queued, s)
	return nil
}

func (p *pipeline) send(ctx context.Context) error {
	all := p.queued
	if len(all) == 0 {
		return nil
	}
	p.queued = nil
	return p.sendAll(ctx, p.conn, all)
}

func (p *pipeline) commit(ctx context.Context) error {
	p.queued = append(p.queued, Statement{Query: "COMMIT"})
	err := p.send(ctx)
	p.isCommitted = err == nil
	return err
}

func (p *pipeline) close(ctx context.Context) {
	if !p.isCommitted {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lockLoss)
		defer cancel()
		_, _ = p.conn.ExecContext(ctx, "ROLLBACK") // It fails with a lost connection, which the pool drops.
	}
	_ = p.conn.Close() // It only goes back to its pool.
}
