package cluster

import "github.com/hashicorp/raft"

// memory stands in for a directory. It holds what a node must find again when it starts anew in the
// same process.
type memory struct {
	identity  identity
	logs      logStore
	snapshots *raft.InmemSnapshotStore
}

func newMemory() *memory {
	return &memory{identity: identity{ID: newUUID()}, logs: raft.NewInmemStore(), snapshots: raft.NewInmemSnapshotStore()}
}

// open returns a disk that uses the contents of m.
func (m *memory) open() *disk {
	return &disk{inMemory: &m.identity, identity: m.identity, logs: m.logs, size: newLogSize(), snapshots: m.snapshots}
}
