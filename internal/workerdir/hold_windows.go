package workerdir

// Hold does nothing: no cleaner of Windows respects a lock.
func Hold(string) (release func()) { return func() {} }
