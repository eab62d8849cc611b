package replicated

const (
	// RecordRules is the version that has records and the claims of call ids. What it stores is format 3.
	RecordRules = 5
	// MemoryRules is the version that has the records of sessions' memory, and copies of sessions. What it
	// stores is format 4.
	MemoryRules = 6
	// PatchRules is the version that has patches in those records, and a tail of the log beside bolt. What it stores is format 5.
	PatchRules = 7
	// FormRules is the version whose nodes read kept results that have a form for every reader. From it on, the
	// limits of a session's state don't count driver.UnsavedKey. It also has the erasure of sessions, and
	// the command that gives a session another pool.
	FormRules = 8
	// OldestLiveRules is the least that a running node must know. A stored registry may have any lower level, which the
	// leader raises once each member has started with a newer program.
	OldestLiveRules = PatchRules
	// LatestRules is the version that this program knows. It grows with each command, field or limit that a
	// program of the version before doesn't know.
	LatestRules = FormRules
)
