package host

// MarkMemory lets a session with a home count as one that uses its memory, which takes a Python worker otherwise.
func (h *Host) MarkMemory(id SessionID) {
	s := h.sessions.Find(id)
	_, home := h.worker(s.State().Record.Home)
	s.SetMemoryAt(home)
}
