package checkpoint

import "github.com/snakepit-go/snakepit/internal/driver"

// Content is a checkpoint as proto/MEMORY.md defines it, whatever files a store makes of it.
type Content struct {
	ID      Hash // Record.Manifest
	Session driver.SessionID
	Layout  []byte
	Chunks  []Chunk
}

// Chunk names a piece of a checkpoint.
type Chunk struct {
	Hash Hash
	Size int64
}

// Sink takes the checkpoints of a backup that may have some of their chunks already. It's for one goroutine.
type Sink interface {
	// Expect announces a checkpoint of so many bytes.
	Expect(size int64)
	// Has reports whether the sink has a chunk, which then isn't read.
	Has(c Chunk) bool
	// AddChunk takes a chunk, and doesn't keep data.
	AddChunk(c Chunk, data []byte) error
	// AddCheckpoint takes a checkpoint of which the sink has all chunks.
	AddCheckpoint(c Content) error
}
