package config

import (
	"maps"
	"time"
)

// Settings are the values of all knobs, for one pool or for those that are shared.
// Forever and Unlimited stand for what has no bound.
type Settings struct {
	// Of the host.
	Node                 string
	DataDir              string
	Instance             string
	Socket               string
	SocketGroup          string
	SocketMode           string
	MachineID            string
	Zone                 string
	LogLevel             string
	TimeoutProfile       string
	CallTimeout          time.Duration
	StreamTimeout        time.Duration
	MaxSessions          int
	SessionSharePerToken float64
	LaunchLimit          int // zero: one a CPU, at least 2
	HostToolLimit        int
	MaxWorkers           int
	ProbeTimeout         time.Duration
	OrphanGrace          time.Duration
	ResumeCalls          bool
	ResultTTL            time.Duration
	JobDatabase          string
	JobTTL               time.Duration
	MaxJobs              int
	MaxJobBytes          int64
	ResultMemory         int64
	ResultsOnDisk        bool
	CallIDs              string
	MaxCallIDs           int
	StopAfter            time.Duration
	UpgradeWait          time.Duration
	ShutdownTimeout      time.Duration
	Isolation            string
	AwaitDeploy          bool
	ReloadPools          bool
	Cgroups              string
	MaxMemoryStore       int64
	MemoryCopies         int

	// Of the host: its cluster.
	ClusterListen    string // empty: the host isn't a node of a cluster
	ClusterAdvertise string
	Join             []string
	JoinToken        string
	TLSDir           string
	ClusterInsecure  bool
	Timing           string
	StallAllowance   time.Duration
	RemoveAfter      time.Duration // zero: never
	RehomeAfter      time.Duration
	SaveTimeout      time.Duration
	MaxSaved         int64
	MoveWithoutSave  bool

	// Of the host: a cluster that forms by itself.
	BootstrapExpect   int // zero: off
	ClusterSecretFile string

	// Of the host: its telemetry.
	HTTPListen       string // empty: no listener
	HTTPTLSCert      string
	HTTPTLSKey       string
	HTTPTLSAuto      bool
	HTTPClientCA     string
	HTTPHosts        []string
	HTTPPlain        bool
	HealthListen     string // empty: no listener
	HealthMetrics    bool
	MCPTools         []string
	MCPName          string
	MCPInstructions  string
	MCPLog           string
	MCPResults       string
	OTLPEndpoint     string // empty: nothing is pushed
	OTLPProtocol     string
	OTLPInterval     time.Duration // zero: no metrics are pushed
	TraceRatio       float64
	LogCategories    []string // none: all
	AdapterTelemetry []string // patterns of names
	AdapterSeries    int

	HTTPPublicURL          string
	HTTPTrustedProxies     []string
	HTTPCORSOrigins        []string
	HTTPAddressRate        float64
	HTTPAddressMaxRequests int
	JWTIssuer              string
	JWTAudience            []string
	JWTAudienceClaim       []string
	JWTKeys                string
	JWTRoleClaim           []string
	JWTRoles               map[string]string
	JWTDefaultRole         string
	JWTScopes              []string
	JWTRate                float64
	JWTMaxRequests         int
	JWTMaxBody             int64

	// Of the host: backups of its registry.
	BackupDir        string // empty: none are written
	BackupInterval   time.Duration
	BackupKeep       int
	BackupMemory     bool
	BackupEncryption string
	BackupKMSKey     string
	BackupAddressing string

	// Of a pool: what its workers are.
	Adapter               string
	Python                string
	Requirements          string
	Packages              []string
	Project               string
	EnvironmentDir        string
	Directory             string // empty: see the knob
	WorkerDirectory       string
	Env                   map[string]string
	InheritEnv            []string          // patterns of names
	AdapterArgs           map[string]string // each value is text or JSON
	PoolProfile           string
	WorkerProfile         string
	Slots                 int // zero: as the adapter says
	Lane                  string
	MaxPayload            int64
	SharedMemory          int64
	SharedMemoryThreshold int64
	StrictResults         bool
	FilterResults         bool
	CheckResults          bool
	ResultAliases         bool
	Edition               int
	BLASThreads           int
	GPUsPerWorker         float64

	// Of a pool: its size, its queue and its sessions.
	PoolSize        int
	MinSize         int // negative: PoolSize
	MaxSize         int // zero: the pool is fixed
	ScaleUpDelay    time.Duration
	IdleTimeout     time.Duration
	QueueSize       int
	QueueTimeout    time.Duration
	Affinity        string
	Weights         map[string]int
	Prefetch        int
	AutoPrefetch    bool
	SpareWorkers    int
	SessionTTL      time.Duration
	JobShare        float64
	ExpiredSessions string
	Spill           int // zero: off

	// Of a pool: the memory of its sessions.
	SessionDurability  string
	CheckpointInterval time.Duration
	SleepAfter         time.Duration
	MoveAfter          time.Duration // zero: auto
	MaxSessionMemory   int64

	// Of a pool: a worker for each session, and what workers may call.
	WorkerPerSession          bool
	MaxSessionWorkers         int
	MaxSessionWorkersPerToken int
	HostTools                 []string // patterns of names

	// Of a pool: its sandbox.
	Sandbox           bool
	SandboxRead       []string
	SandboxPreload    []string
	SandboxNamespaces string
	SandboxCPUTime    time.Duration
	SandboxFileSize   int64
	SandboxFolderSize int64
	SandboxOutput     int64

	// Of a pool: how workers start and stop, and when they're replaced.
	Start           string
	StartBatchSize  int
	StartBatchDelay time.Duration
	StartTimeout    time.Duration
	StopTimeout     time.Duration
	CancelGrace     time.Duration
	NeighbourGrace  time.Duration
	MaxAge          time.Duration
	MaxAgeJitter    float64
	MaxCalls        int
	MaxMemory       int64
	MemoryGrace     time.Duration

	// Of a pool: faults.
	RetryMaxAttempts       int
	RetryBackoff           time.Duration
	RetryMaxDelay          time.Duration
	RetryJitter            float64
	CrashBarrier           bool
	CrashBarrierExitCodes  []int
	CrashBarrierErrorTypes []string
	CrashBarrierTaint      time.Duration
	CrashBarrierRetries    int
	BreakerThreshold       int
	BreakerReset           time.Duration
	BreakerProbes          int
	Heartbeat              bool
	HeartbeatInterval      time.Duration
	HeartbeatTimeout       time.Duration
	HeartbeatMaxMissed     int
	HeartbeatBusyTimeout   time.Duration

	// Of a pool: limits.
	LimitMemory    int64
	LimitOpenFiles int
	LimitProcesses int
	LimitCPU       float64 // zero: none
}

// slot is a knob's place in Settings.
type slot struct {
	set func(*Settings, any) // replaces the value; a map is merged into the existing map
	put func(*Settings, any) // replaces the value, even a map
	get func(*Settings) any
	add func(to, more any) // for maps only: copies more into to, which must not be shared
}

// in returns the slot of a field whose value is replaced as a whole.
func in[T any](field func(*Settings) *T) slot {
	put := func(s *Settings, v any) {
		if v, ok := v.(T); ok {
			*field(s) = v
		}
	}
	return slot{set: put, put: put, get: func(s *Settings) any { return *field(s) }}
}

// over returns the slot of a map. Its set merges new entries into the existing map, key by key.
func over[T any](field func(*Settings) *map[string]T) slot {
	s := in(field)
	s.set = func(s *Settings, v any) {
		added, _ := v.(map[string]T)
		if len(*field(s)) == 0 && added != nil {
			*field(s) = added
			return
		}
		merged := maps.Clone(*field(s))
		if merged == nil {
			merged = map[string]T{}
		}
		maps.Copy(merged, added)
		*field(s) = merged
	}
	s.add = func(to, more any) {
		all, _ := to.(map[string]T)
		added, _ := more.(map[string]T)
		maps.Copy(all, added)
	}
	return s
}
