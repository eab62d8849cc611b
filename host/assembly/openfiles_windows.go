package assembly

// maxOpenFiles returns zero: there's no such limit.
func maxOpenFiles() int { return 0 }
