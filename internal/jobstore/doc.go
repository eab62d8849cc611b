// Package jobstore is the contract between a host and the database that has its stored jobs. It imports no database, so
// only a program that names a [Driver] gets one. internal/jobstore/sqlstore implements it.
//
// Ids and sessions are those of the host, with their callers' prefixes.
//
// # Errors
//
// A method fails with host_unreachable while the database is away, and with disk_full. After an error with MayHaveRun, the
// change may be stored.
package jobstore
