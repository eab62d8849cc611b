package host

import "github.com/snakepit-go/snakepit/host/driver"

// These are the contracts of package driver, under the names that programs use.

//nolint:revive // each type is documented where it's declared
type (
	Affinity        = driver.Affinity
	Availability    = driver.Availability
	Command         = driver.Command
	CurrentRegistry = driver.CurrentRegistry
	Description     = driver.Description
	DeviceHolder    = driver.DeviceHolder
	Ender           = driver.Ender
	ExpiryRegistry  = driver.ExpiryRegistry
	Forwarded       = driver.Forwarded
	Hint            = driver.Hint
	Invocation      = driver.Invocation
	Killer          = driver.Killer
	Launcher        = driver.Launcher
	Leaver          = driver.Leaver
	Left            = driver.Left
	LeftRegistry    = driver.LeftRegistry
	Limits          = driver.Limits
	MachineID       = driver.MachineID
	MemoryRegistry  = driver.MemoryRegistry
	Message         = driver.Message
	NodeRegistry    = driver.NodeRegistry
	NodeTool        = driver.NodeTool
	OfferedTool     = driver.OfferedTool
	Owner           = driver.Owner
	OwnerChange     = driver.OwnerChange
	OwnerRegistry   = driver.OwnerRegistry
	Peers           = driver.Peers
	Pinner          = driver.Pinner
	Place           = driver.Place
	Priority        = driver.Priority
	Prober          = driver.Prober
	Process         = driver.Process
	ProcessRecord   = driver.ProcessRecord
	ProcessRegistry = driver.ProcessRegistry
	Progress        = driver.Progress
	Reattacher      = driver.Reattacher
	Registry        = driver.Registry
	Request         = driver.Request
	Running         = driver.Running
	RunningCall     = driver.RunningCall
	SavedSession    = driver.SavedSession
	Session         = driver.Session
	SessionID       = driver.SessionID
	SessionUse      = driver.SessionUse
	Spec            = driver.Spec
	StateChange     = driver.StateChange
	StateRegistry   = driver.StateRegistry
	StateValue      = driver.StateValue
	Survivor        = driver.Survivor
	Tool            = driver.Tool
	ToolRegistry    = driver.ToolRegistry
	ToolServer      = driver.ToolServer
	Weigher         = driver.Weigher
	Worker          = driver.Worker
	WorkerID        = driver.WorkerID
	WorkerSettings  = driver.WorkerSettings
)

// The constants of these types.
const (
	AffinityHint           = driver.AffinityHint
	AffinityHome           = driver.AffinityHome
	AffinityStrictQueue    = driver.AffinityStrictQueue
	AffinityStrictFailFast = driver.AffinityStrictFailFast
	AvailabilityStrict     = driver.AvailabilityStrict
	AvailabilityLocal      = driver.AvailabilityLocal
	PriorityLow            = driver.PriorityLow
	PriorityNormal         = driver.PriorityNormal
	PriorityHigh           = driver.PriorityHigh
)

// ErrPaused is driver.ErrPaused.
var ErrPaused = driver.ErrPaused

// NewMemoryRegistry is [driver.NewMemoryRegistry].
func NewMemoryRegistry(maxSessions int) *MemoryRegistry { return driver.NewMemoryRegistry(maxSessions) }
