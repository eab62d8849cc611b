package tables

import (
	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// MemoryOrZero returns the record, or the zero record for nil.
func MemoryOrZero(r *checkpoint.Record) checkpoint.Record {
	if r == nil {
		return checkpoint.Record{}
	}
	return *r
}
