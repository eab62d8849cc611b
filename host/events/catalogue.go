package events

// Kind is what happened. Later versions may add kinds.
type Kind string

// The kinds. [Catalogue] says when each is given.
const (
	WorkerStarted     Kind = "worker_started"
	WorkerReady       Kind = "worker_ready"
	WorkerDied        Kind = "worker_died"
	WorkerHung        Kind = "worker_hung"
	WorkerKilled      Kind = "worker_killed"
	WorkerTainted     Kind = "worker_tainted"
	WorkerRecycled    Kind = "worker_recycled"
	WorkerEnded       Kind = "worker_ended"
	StartFailed       Kind = "start_failed"
	PoolGrown         Kind = "pool_grown"
	PoolShrunk        Kind = "pool_shrunk"
	PoolReloaded      Kind = "pool_reloaded"
	ReloadFailed      Kind = "reload_failed"
	QueueFull         Kind = "queue_full"
	CallRetried       Kind = "call_retried"
	BreakerOpened     Kind = "breaker_opened"
	BreakerHalfOpen   Kind = "breaker_half_open"
	BreakerClosed     Kind = "breaker_closed"
	Adapter           Kind = "adapter"
	ConfigReloaded    Kind = "config_reloaded"
	ShimDied          Kind = "shim_died"
	NodeJoined        Kind = "node_joined"
	NodeUp            Kind = "node_up"
	NodeStarted       Kind = "node_started"
	NodeDraining      Kind = "node_draining"
	NodePausing       Kind = "node_pausing"
	NodeStopped       Kind = "node_stopped"
	NodeDown          Kind = "node_down"
	NodeLeft          Kind = "node_left"
	NodeForgotten     Kind = "node_forgotten"
	LeaderChanged     Kind = "leader_changed"
	SessionsTakenOver Kind = "sessions_taken_over"
	SessionsMoved     Kind = "sessions_moved"
	Missed            Kind = "events_missed"
)

// Entry describes a kind.
type Entry struct {
	Kind   Kind
	OfPool bool     // its events name a pool
	Fields []string // the keys of Event.Fields
	When   string
}

// Catalogue lists all kinds.
func Catalogue() []Entry {
	return []Entry{
		{Kind: WorkerStarted, OfPool: true, When: "a worker's process is launched"},
		{Kind: WorkerReady, OfPool: true, When: "a worker enters service"},
		{Kind: WorkerDied, OfPool: true, When: "a worker has ended by itself, and is replaced"},
		{Kind: WorkerHung, OfPool: true, When: "a worker has left its heartbeats unanswered"},
		{Kind: WorkerKilled, OfPool: true, When: "the host kills a worker and replaces it: it hangs, a call doesn't stop, or an operator asks"},
		{Kind: WorkerTainted, OfPool: true, When: "the crash barrier takes a worker out of service"},
		{Kind: WorkerRecycled, OfPool: true, When: "a worker is replaced for its age, calls or memory, or by a reload; the reason says which"},
		{Kind: WorkerEnded, OfPool: true, When: "a worker's process is gone, whatever the cause"},
		{Kind: StartFailed, OfPool: true, When: "a worker couldn't start"},
		{Kind: PoolGrown, OfPool: true, When: "a pool gets more workers"},
		{Kind: PoolShrunk, OfPool: true, When: "a pool gives workers up"},
		{Kind: PoolReloaded, OfPool: true, When: "a reload has replaced all workers of a pool"},
		{Kind: ReloadFailed, OfPool: true, When: "a reload has failed, and the old workers serve on"},
		{Kind: QueueFull, OfPool: true, When: "calls are refused; at most once a second"},
		{Kind: CallRetried, OfPool: true, When: "a call is given to another worker"},
		{Kind: BreakerOpened, OfPool: true, When: "a pool refuses calls after repeated crashes"},
		{Kind: BreakerHalfOpen, OfPool: true, When: "the circuit breaker lets some calls through as a trial"},
		{Kind: BreakerClosed, OfPool: true, When: "the pool takes all calls again"},
		{Kind: Adapter, OfPool: true, Fields: []string{"event"}, When: "an adapter emits an event of its own, with the fields that it has declared"},
		{Kind: ConfigReloaded, When: "the configuration was read again and applied"},
		{Kind: ShimDied, When: "the parent process of the workers has died, and the workers have ended with it"},
		{Kind: NodeJoined, Fields: []string{"node"}, When: "a node becomes a member"},
		{Kind: NodeUp, Fields: []string{"node"}, When: "a node that was down is back"},
		{Kind: NodeStarted, Fields: []string{"node"}, When: "a node has started again without having been down"},
		{Kind: NodeDraining, Fields: []string{"node"}, When: "a node takes no new sessions"},
		{Kind: NodePausing, Fields: []string{"node"}, When: "a node pauses, and keeps its sessions"},
		{Kind: NodeStopped, Fields: []string{"node"}, When: "a node has stopped in order"},
		{Kind: NodeDown, Fields: []string{"node"}, When: "a node is lost"},
		{Kind: NodeLeft, Fields: []string{"node"}, When: "a node is no member any more"},
		{Kind: NodeForgotten, Fields: []string{"node"}, When: "a former member's record is removed"},
		{Kind: LeaderChanged, Fields: []string{"node", "to"}, When: "another node leads"},
		{Kind: SessionsTakenOver, Fields: []string{"node", "to", "sessions"}, When: "sessions of a lost node have a new owner"},
		{Kind: SessionsMoved, Fields: []string{"node", "to", "sessions"}, When: "sessions have moved to another node in order"},
		{Kind: Missed, Fields: []string{"count"}, When: "this reader was too slow, and events were forgotten before it had them"},
	}
}
