package postgres

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/jobstore/sqlstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// SubmitTx is [snakepit.Submit] in a transaction of the program, so the job exists only if that commits. tx is a *sql.Tx or
// a pgx.Tx in the database of the host's job_database. Its user needs USAGE on the schema snakepit, SELECT on snakepit.store,
// and INSERT on snakepit.inbox. The schema is snakepit_jobs if a role was named snakepit when the store was made.
//
// The host c checks the tool, the arguments and the plan now. It needs no connection to the database for that. A delay counts from
// the commit, and the returned job can be asked about after the commit. If a different job has the id then, this job fails with
// conflict under a longer id, which [snakepit.Jobs] lists, and the returned job's methods fail with conflict. Plan.Replace replaces
// only a job of the same owner. The job also fails if a job that it needs is missing then. No quota refuses it.
//
// Errors: those of Submit; invalid_config if tx is in another database. After an error, roll tx back.
func SubmitTx(ctx context.Context, tx any, c snakepit.Caller, tool string, in any, plan snakepit.Plan, opts ...snakepit.CallOption) (*snakepit.Job, error) {
	return snakepit.Submit(ctx, inTransaction{Caller: c, tx: tx}, tool, in, plan, opts...)
}

// inTransaction turns a submission into a check by the host and an insert. Any other call goes to the host as it is.
type inTransaction struct {
	snakepit.Caller

	tx any
}

// Call implements snakepit.Caller.
func (t inTransaction) Call(ctx context.Context, tool string, in, out any, opts ...snakepit.CallOption) error {
	request, isForJobs := in.(jobwire.Request)
	if !isForJobs || request.Op != jobwire.Submit {
		return t.Caller.Call(ctx, tool, in, out, opts...)
	}
	request.Op = jobwire.Prepare
	var prepared jobwire.Prepared
	if err := t.Caller.Call(ctx, tool, request, &prepared, opts...); err != nil {
		return err
	}
	schema := cmp.Or(prepared.Schema, "snakepit")
	statement := fmt.Sprintf(sqlstore.InsertPrepared, pgx.Identifier{schema}.Sanitize())
	inserted, err := t.insert(ctx, statement, prepared.Key, prepared.Record, prepared.Store)
	if codeOf(err) == codeNoRight {
		return fmt.Errorf("store the job in the transaction, whose role needs USAGE on the schema %[1]s, SELECT on %[1]s.store and INSERT on %[1]s.inbox: %w", schema, err)
	}
	if err != nil {
		return fmt.Errorf("store the job in the transaction, which must be in the database of job_database: %w", err)
	}
	if inserted == 0 {
		return errdefs.New(errdefs.InvalidConfig, "the transaction is in the database of another cluster's jobs")
	}
	prepared.Job.IsPrepared = true
	job, err := values.Encode(prepared.Job)
	if err != nil {
		return err
	}
	return values.Decode(job, out)
}

func (t inTransaction) insert(ctx context.Context, statement string, args ...any) (rows int64, err error) {
	switch tx := t.tx.(type) {
	case pgx.Tx:
		tag, err := tx.Exec(ctx, statement, args...)
		return tag.RowsAffected(), err
	case *sql.Tx:
		result, err := tx.ExecContext(ctx, statement, args...)
		if err != nil {
			return 0, err
		}
		return result.RowsAffected()
	}
	return 0, errdefs.New(errdefs.InvalidArguments, "a %T is neither a *sql.Tx nor a pgx.Tx", t.tx)
}
