package fsm

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// MaxEntry is the size of the largest entry, in bytes.
	MaxEntry = 256 << 10
	// MaxCommands is how many commands one entry may have.
	MaxCommands = 256
)

// EncodeEntry makes one entry of the log. answered is the lowest number whose outcome the
// origin may still ask for. The entry's version is the lowest that has all of its commands,
// so that nodes with an older program can still apply it.
func EncodeEntry(origin string, answered uint64, commands []*snakepitv1.RegistryCommand) ([]byte, error) {
	version := uint32(1)
	for _, c := range commands {
		version = max(version, RulesFor(c))
	}
	return proto.Marshal(&snakepitv1.RegistryEntry{Version: version, Origin: origin, Answered: answered, Commands: commands})
}

// RulesFor is the version of the rules that has a command. Fields and commands that came
// with version 2 have numbers from 30 on, but for two fields of a session. The numbers of version 3
// begin at 60, those of version 4 at 90, those of version 5 at 120, those of version 6 at 150, and those
// of version 7 at 180.
func RulesFor(c *snakepitv1.RegistryCommand) uint32 {
	s := c.GetOpenSession().GetSession()
	switch highest := highest(c.ProtoReflect()); {
	case highest >= 210:
		return 8
	case highest >= 180:
		return 7
	case highest >= 150:
		return 6
	case highest >= 120:
		return 5
	case highest >= 90:
		return 4
	case highest >= 60:
		return 3
	case highest >= 30 || s.GetAffinity() != "" || s.GetConcurrent():
		return 2
	}
	return 1
}

// highest is the highest field number that is set in a message or in a message within it.
// Lists aren't searched, because newer fields within a list come only with a newer command.
func highest(m protoreflect.Message) (number protoreflect.FieldNumber) {
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		number = max(number, field.Number())
		if field.Message() != nil && !field.IsMap() && !field.IsList() {
			number = max(number, highest(v.Message()))
		}
		return true
	})
	return number
}

// DecodeEntry reads an entry of the log. Anything unknown in it is an error, even an unknown field.
// Otherwise protobuf would drop the field in silence, and this registry would differ from the
// registries of nodes that know the field. The error is version_mismatch where a newer program
// knows the rest.
func DecodeEntry(data []byte) (*snakepitv1.RegistryEntry, error) {
	e := &snakepitv1.RegistryEntry{}
	if !decodeKnown(data, e) {
		if err := proto.Unmarshal(data, e); err != nil {
			return nil, errdefs.Wrap(errdefs.Internal, err, "it isn't an entry of the registry")
		}
		if err := checkVersion(e.GetVersion(), e); err != nil {
			return nil, err
		}
	}
	for _, c := range e.GetCommands() {
		if c.GetCommand() == nil {
			return nil, VersionMismatch(replicated.LatestRules+1, replicated.LatestRules)
		}
	}
	return e, nil
}

// decodeKnown reports whether data is an entry of a known version whose known fields account for all its
// bytes. That spares the search for unknown fields, which costs as much as the decoding.
func decodeKnown(data []byte, e *snakepitv1.RegistryEntry) bool {
	err := proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(data, e)
	return err == nil && e.GetVersion() > 0 && e.GetVersion() <= replicated.LatestRules && proto.Size(e) == len(data)
}

// knownTo refuses a version of the rules that is higher than knows.
func knownTo(knows, version uint32) error {
	if version > knows {
		return VersionMismatch(version, knows)
	}
	return nil
}

// checkVersion refuses a message that needs newer rules than this program knows, whether
// its version says so or only its content.
func checkVersion(version uint32, m proto.Message) error {
	switch {
	case version > replicated.LatestRules:
		return VersionMismatch(version, replicated.LatestRules)
	case version == 0:
		return errdefs.New(errdefs.Internal, "it has no version")
	case unknown(m.ProtoReflect()):
		return VersionMismatch(replicated.LatestRules+1, replicated.LatestRules)
	}
	return nil
}

// VersionMismatch refuses what was written under newer rules.
func VersionMismatch(needed, knows uint32) error {
	e := errdefs.New(errdefs.VersionMismatch, "version %d of the registry's rules is needed, and this program knows %d", needed, knows)
	e.Hint = "nothing is lost: start the newer program that wrote it"
	return e
}

// unknown reports whether a message, or a message within it, has fields that this program
// doesn't know.
func unknown(m protoreflect.Message) bool {
	if len(m.GetUnknown()) > 0 {
		return true
	}
	found := false
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.Message() == nil || field.IsMap():
		case field.IsList():
			for i := 0; i < v.List().Len() && !found; i++ {
				found = unknown(v.List().Get(i).Message())
			}
		default:
			found = unknown(v.Message())
		}
		return !found
	})
	return found
}

// Subject is the thing that a command is about. Two commands about one thing never share an
// entry, since they would share an epoch.
func Subject(c *snakepitv1.RegistryCommand) string {
	switch c := c.GetCommand().(type) {
	case *snakepitv1.RegistryCommand_OpenSession:
		return "session " + c.OpenSession.GetSession().GetId()
	case *snakepitv1.RegistryCommand_BindSession:
		return "session " + c.BindSession.GetId()
	case *snakepitv1.RegistryCommand_ForgetSession:
		return "session " + c.ForgetSession.GetId()
	case *snakepitv1.RegistryCommand_ClaimProcess:
		return "worker " + c.ClaimProcess.GetProcess().GetWorker()
	case *snakepitv1.RegistryCommand_ReleaseProcess:
		return "worker " + c.ReleaseProcess.GetWorker()
	case *snakepitv1.RegistryCommand_RegisterNode:
		return "node " + c.RegisterNode.GetNode().GetId()
	case *snakepitv1.RegistryCommand_SetNodeStatus:
		return "node " + c.SetNodeStatus.GetId()
	case *snakepitv1.RegistryCommand_ForgetNode:
		return "node " + c.ForgetNode.GetId()
	case *snakepitv1.RegistryCommand_MoveSession:
		return "session " + c.MoveSession.GetId()
	case *snakepitv1.RegistryCommand_SetState:
		return "session " + c.SetState.GetId()
	}
	return memberSubject(c)
}

// memberSubject is the subject of a command of versions 3 to 5.
func memberSubject(c *snakepitv1.RegistryCommand) string {
	switch c := c.GetCommand().(type) {
	case *snakepitv1.RegistryCommand_PauseNode:
		return "node " + c.PauseNode.GetId()
	case *snakepitv1.RegistryCommand_SetRehomeAfter:
		return "node " + c.SetRehomeAfter.GetId()
	case *snakepitv1.RegistryCommand_StoreTools:
		return "node " + c.StoreTools.GetId()
	case *snakepitv1.RegistryCommand_OfferTools:
		return "node " + c.OfferTools.GetId()
	case *snakepitv1.RegistryCommand_AddToken:
		return "token " + string(c.AddToken.GetHash())
	case *snakepitv1.RegistryCommand_DropToken:
		return "token " + string(c.DropToken.GetHash())
	case *snakepitv1.RegistryCommand_SpendToken:
		return "token " + string(c.SpendToken.GetHash())
	case *snakepitv1.RegistryCommand_SetPoolOverride:
		return "pool " + c.SetPoolOverride.GetPool()
	case *snakepitv1.RegistryCommand_SetLeaseLength:
		return "node " + c.SetLeaseLength.GetId()
	case *snakepitv1.RegistryCommand_RestoreSession:
		return "session " + c.RestoreSession.GetSession().GetId()
	case *snakepitv1.RegistryCommand_WriteRecord:
		return "record " + c.WriteRecord.GetTable() + " " + c.WriteRecord.GetKey()
	case *snakepitv1.RegistryCommand_WriteClaims:
		return "claims"
	}
	return memorySubject(c)
}

// memorySubject is the subject of a command of version 6 or 7.
func memorySubject(c *snakepitv1.RegistryCommand) string {
	switch c := c.GetCommand().(type) {
	case *snakepitv1.RegistryCommand_SetMemory:
		return "session " + c.SetMemory.GetId()
	case *snakepitv1.RegistryCommand_PatchMemory:
		return "session " + c.PatchMemory.GetId()
	case *snakepitv1.RegistryCommand_SetMemoryNodes:
		return "session " + c.SetMemoryNodes.GetId()
	case *snakepitv1.RegistryCommand_OpenCopy:
		return "session " + c.OpenCopy.GetId()
	case *snakepitv1.RegistryCommand_SetSessionPool:
		return "session " + c.SetSessionPool.GetId()
	}
	return "registry"
}

// TakesOwnEntry reports whether a command must be alone in its entry. Such a command is about
// many things, or changes the epochs or rules under which other commands run.
func TakesOwnEntry(c *snakepitv1.RegistryCommand) bool {
	switch c.GetCommand().(type) {
	case *snakepitv1.RegistryCommand_Rehome, *snakepitv1.RegistryCommand_SetFeatureLevel:
		return true
	}
	return false
}
