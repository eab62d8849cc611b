// Package userfile reads files as people name and save them: paths that begin with ~, and text
// in UTF-8, or in UTF-16 with a byte-order mark.
//
// What can't be read for certain is an error that says where it is and what to do. The
// package opens no files: its callers pass paths and contents in.
package userfile
