// Package samefile tells whether two paths lead to one file or folder.
//
// This package is internal to Snakepit.
package samefile

import "os"

// Is reports whether both paths exist and lead to the same file or folder. It follows links.
func Is(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}
