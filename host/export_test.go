package host

// MarkMemory lets a session with a home count as one that uses its memory, which takes a Python worker otherwise.
func (h *Host) MarkMemory(id SessionID) {
	s := h.sessions.Find(id)
	s.SetMemoryAt(h.pools.Member(s.State().Record.Home))
}
