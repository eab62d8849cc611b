// Package output writes what the program's commands print: tables and measures for people, JSON
// for scripts, errors, progress, and the results of calls. Text that comes from elsewhere can't drive the reader's
// terminal.
package output
