package results

import (
	"strings"
	"sync"
)

// maxShare is how many times the free room one owner may hold. So a single owner gets three quarters of the
// room, and every owner leaves a quarter of what the others have left.
const maxShare = 3

// jobRoom counts the bytes that running jobs hold beyond their windows.
type jobRoom struct {
	mu   sync.Mutex // guards the fields below
	free int64
	held map[string]int64 // by owner
}

// ownerOf returns the name of the token or JWT subject that package access has put before an id. It returns
// "" for the ids of operators, who share one namespace.
func ownerOf(id string) string {
	owner, _, found := strings.Cut(id, "/")
	if !found {
		return ""
	}
	return owner
}

// take reports whether an owner has got the bytes.
func (r *jobRoom) take(owner string, bytes int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	held, free := r.held[owner]+bytes, r.free-bytes
	if free < 0 || held/maxShare > free {
		return false
	}
	r.held[owner], r.free = held, free
	return true
}

func (r *jobRoom) giveBack(owner string, bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.free += bytes
	r.held[owner] -= bytes
	if r.held[owner] == 0 {
		delete(r.held, owner)
	}
}
