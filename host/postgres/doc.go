// Package postgres lets an embedded host keep stored jobs in the PostgreSQL of the knob job_database:
//
//	sp, err := embed.Start(ctx, embed.Config{File: "snakepit.yaml", Jobs: postgres.Driver()})
//
// With [SubmitTx], any Go program submits a job in a transaction of its own. The package brings pgx into the
// program, which host/embed and host/client alone don't.
//
// This package is for programs that use Snakepit.
package postgres
