// Package output (not for users) writes what the program's commands print: tables and measures for people, JSON
// for scripts, errors, progress, and the results of calls. Text that comes from elsewhere can't drive the reader's
// terminal.
//
// Its exported names stay for the releases' sake, and none are added.
package output
