//go:build !unix

package envbuilder

// Hold does nothing here, where Prune removes no environment.
func Hold(string) bool { return true }
