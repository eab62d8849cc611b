package driver

// SessionRestore says which sessions a running registry takes from a backup. The zero value
// takes all sessions that aren't open.
type SessionRestore struct {
	Only    []SessionID // none: all of the backup
	Replace bool        // open sessions get the backup's state too
	// OnSession is called after each session, by one goroutine at a time, with the counts so far.
	// restored is nil for a session that stays as it is. OnSession may be nil.
	OnSession func(restored *Session, counts RestoreCounts)
}

// RestoreCounts says how far a restore has come.
type RestoreCounts struct {
	Total    uint64 // sessions to look at
	Restored uint64 // sessions that have the backup's state now
	Kept     uint64 // sessions that were open, and stay as they are
	// WithoutMemory counts the restored sessions that had a checkpoint, and begin with an empty memory.
	WithoutMemory uint64
}
