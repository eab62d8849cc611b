package files

// SameOwner is false here, where owners aren't compared.
func SameOwner(string, string) bool { return false }
