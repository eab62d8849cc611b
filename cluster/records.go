package cluster

import (
	"bytes"
	"context"

	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Records gives the host the small values that all nodes share.
func (n *Node) Records() replicated.RecordStore { return recordStore{n.machine.Records(), n} }

// recordStore reads the state machine's tables, and writes through the log.
type recordStore struct {
	*tables.Records

	node *Node
}

// Put implements replicated.RecordStore.
func (s recordStore) Put(ctx context.Context, table, key string, value []byte, expected uint64) (uint64, error) {
	return s.propose(ctx, &snakepitv1.WriteRecord{Table: table, Key: key, Value: bytes.Clone(value), Expected: expected})
}

// Delete implements replicated.RecordStore.
func (s recordStore) Delete(ctx context.Context, table, key string, expected uint64) error {
	_, err := s.propose(ctx, &snakepitv1.WriteRecord{Table: table, Key: key, Remove: true, Expected: expected})
	return err
}

func (s recordStore) propose(ctx context.Context, c *snakepitv1.WriteRecord) (version uint64, err error) {
	if err := tables.CheckRecord(c); err != nil {
		return 0, err
	}
	o, err := s.node.propose(ctx, &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_WriteRecord{WriteRecord: c}})
	return o.Version, err
}

// HasDrain implements registry.Registry.
func (n *Node) HasDrain(node string) bool { return replicated.HasDrain(n.Records(), node) }
