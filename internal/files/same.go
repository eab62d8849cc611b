package files

import "os"

// Same reports whether both paths exist and lead to the same file or folder. It follows links.
func Same(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}
