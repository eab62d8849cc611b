package fsm

import (
	"bytes"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Grows reports whether a command only adds to what the registry holds, so that it can be refused while
// the disk is full. The other commands free room, or keep existing things going.
func Grows(c *snakepitv1.RegistryCommand) bool {
	switch c := c.GetCommand().(type) {
	case *snakepitv1.RegistryCommand_OpenSession, *snakepitv1.RegistryCommand_RestoreSession, *snakepitv1.RegistryCommand_OpenCopy,
		*snakepitv1.RegistryCommand_StoreTools, *snakepitv1.RegistryCommand_AddToken, *snakepitv1.RegistryCommand_WriteClaims,
		*snakepitv1.RegistryCommand_PatchMemory:
		return true
	case *snakepitv1.RegistryCommand_SetPoolOverride:
		return len(c.SetPoolOverride.GetKnobs()) > 0
	case *snakepitv1.RegistryCommand_WriteRecord:
		return !c.WriteRecord.GetRemove()
	case *snakepitv1.RegistryCommand_SetMemory: // without a new checkpoint, a session wakes or falls asleep
		return !bytes.Equal(c.SetMemory.GetFromManifest(), c.SetMemory.GetMemory().GetManifest())
	case *snakepitv1.RegistryCommand_SetState:
		for _, change := range c.SetState.GetChanges() {
			if change.Value != nil {
				return true
			}
		}
	}
	return false
}
