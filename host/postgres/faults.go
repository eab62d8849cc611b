package postgres

import (
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// These are values of SQLSTATE.
const (
	codeReadOnly = "25006"
	codeNoRight  = "42501"
	codeDiskFull = "53100"
)

// codeOf returns the SQLSTATE of an error; empty: the server hasn't sent it.
func codeOf(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

func isFull(err error) bool { return codeOf(err) == codeDiskFull }

// cureOf is sqlstore.Database.Cure.
func cureOf(err error) string {
	switch code := codeOf(err); {
	case code == codeNoRight:
		return "the role of job_database needs CREATE on its database, or must own the schema of the jobs and its tables"
	case code == "42P01" || code == "3F000":
		return "the tables of the jobs are gone: finish the database's restore, or restart the hosts, which make new ones"
	case strings.HasPrefix(code, "28"):
		return "correct the role and the password in job_database, or let the server's pg_hba.conf admit this node"
	case strings.HasPrefix(code, "3D"):
		return "create that database, or correct its name in job_database"
	case code == "22P05" || code == "22021":
		return "the database's encoding lacks a character of the job's id, session or error: use a database in UTF8"
	case code == "42704" || code == "22023":
		return "correct or remove that setting in job_database"
	}
	return ""
}
