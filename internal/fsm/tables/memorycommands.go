package tables

import (
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/recordwire"
	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// A command shares nothing with its caller, because it may be encoded after the caller has given up.

// SetMemory is the command of checkpoint.Registry.SetMemory.
func SetMemory(id driver.SessionID, epoch uint64, from checkpoint.Hash, next checkpoint.Record) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SetMemory{
		SetMemory: &snakepitv1.SetMemory{Id: string(id), Epoch: epoch, FromManifest: recordwire.EncodeHash(from), Memory: recordwire.Encode(new(next.Clone()))},
	}}
}

// PatchMemory is the command of checkpoint.Registry.PatchMemory.
func PatchMemory(id driver.SessionID, epoch uint64, from checkpoint.Version, change checkpoint.Patch, next checkpoint.Record) *snakepitv1.RegistryCommand {
	next.Manifest, next.Patch, next.Nodes = checkpoint.Hash{}, "", nil
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_PatchMemory{
		PatchMemory: &snakepitv1.PatchMemory{
			Id: string(id), Epoch: epoch, FromManifest: recordwire.EncodeHash(from.Manifest), FromPatch: from.Patch, Change: []byte(change), Memory: recordwire.Encode(&next),
		},
	}}
}

// SetMemoryNodes is the command of checkpoint.Registry.SetNodes.
func SetMemoryNodes(id driver.SessionID, manifest checkpoint.Hash, nodes []string) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SetMemoryNodes{
		SetMemoryNodes: &snakepitv1.SetMemoryNodes{Id: string(id), Manifest: recordwire.EncodeHash(manifest), Nodes: slices.Clone(nodes)},
	}}
}

// OpenCopy is the command of checkpoint.Registry.CopySession. It's refused if limit sessions are open.
func OpenCopy(from driver.SessionID, epoch uint64, to driver.SessionID, limit int, now time.Time) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_OpenCopy{
		OpenCopy: &snakepitv1.OpenCopy{
			Source: string(from), SourceEpoch: epoch, Id: string(to), OpenedAt: timestamppb.New(now),
			Limit: uint64(limit), //nolint:gosec // cluster.Config checks that it's positive
		},
	}}
}

// SetSessionPool is the command of checkpoint.Registry.SetPool.
func SetSessionPool(id driver.SessionID, epoch uint64, pool string) *snakepitv1.RegistryCommand {
	return &snakepitv1.RegistryCommand{Command: &snakepitv1.RegistryCommand_SetSessionPool{
		SetSessionPool: &snakepitv1.SetSessionPool{Id: string(id), Epoch: epoch, Pool: pool},
	}}
}
