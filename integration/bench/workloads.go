package main

import (
	"fmt"
	"slices"
)

// The names of the systems under test.
const (
	embedded    = "embedded"
	unobserved  = "embedded, no telemetry"
	inPlace     = "embedded, in place"
	client      = "client"
	tcpClient   = "client over TCP"
	cluster     = "cluster"
	overHTTP    = "HTTP"
	growingPool = "a growing pool"
	framed      = "framed socket"
	grpcUnary   = "gRPC unary"
	grpcOverTCP = "gRPC unary over TCP"
	grpcBidi    = "gRPC bidi"
	fastAPI     = "FastAPI"
	processPool = "ProcessPoolExecutor"
	ray         = "Ray"
	etcd        = "etcd"
	command     = "snakepit call"
	bareImport  = "import of grpc and msgspec"
)

// The names of the workloads that the functions ratios and comparisons refer to.
const (
	small         = "100 B"
	crowded       = "100 B, 64 callers"
	inSessions    = "100 B, 64 sessions"
	crowdedAsync  = "100 B, async, 64 callers"
	megabyte      = "1 MiB"
	huge          = "16 MiB"
	array         = "numpy 8 MiB"
	chunks        = "1,000 chunks of 100 B"
	json1         = "JSON, 1 connection"
	json32        = "JSON, 32 connections"
	stateWrites   = "writes of state, 64 sessions"
	fewCallers    = "scale: 64 callers"
	manyCallers   = "scale: 640 callers"
	fewSessions   = "scale: 1,000 sessions"
	manySessions  = "scale: 10,000 sessions"
	cold          = "a cold start"
	asyncChanges  = "changes of an async memory, 64 sessions"
	syncChanges   = "changes of a sync memory, 64 sessions"
	oneMoreWorker = "one more worker"
)

// stage is a group of workloads that are measured in alternating turns. A stage's systems are stopped before the next
// stage begins, since even idle hosts use some CPU. The two rows that a ratio compares are always in the same stage.
type stage int

const (
	callStage stage = iota
	stateStage
	httpStage
	coldStage
	durableStage // needs etcd
	// The stages from here on run only if --only selects them. Those before doorStage measure how costs grow with the load.
	scaleStage
	stateScaleStage
	idsScaleStage
	memoryScaleStage
	doorStage
	shapeStage
	gapStage
	largeStage
	stages
)

// stretch returns the factor by which the stage's measurements are longer than usual. A measurement in memoryScaleStage
// must span a whole cycle of the checkpoint store's garbage collection and repair, whose work grows with the number of
// sessions.
func (s stage) stretch() int {
	if s == memoryScaleStage {
		return 5
	}
	return 1
}

// adapter returns the path of the stage's adapter.
func (s stage) adapter() string {
	own := map[stage]string{shapeStage: "tools.py", gapStage: "gaps.py", largeStage: "large.py"}
	if own[s] == "" {
		return adapter
	}
	return shapesFolder + own[s]
}

// workload describes the calls of a measurement: the payload, the number of callers, and what the tool does.
type workload struct {
	Name       string `json:"name"`
	Size       int    `json:"size"` // of the payload, in bytes
	Callers    int    `json:"callers"`
	Array      bool   `json:"array"` // the payload is an array of float64 instead of plain bytes
	chunks     int    // if not zero, the tool streams the payload back this many times
	sessions   int    // the number of sessions; each caller cycles through an equal share of them
	async      bool   // the tool is an async def
	counts     bool   // nothing is sent: the tool increments a counter in its session's state
	remembers  bool   // the tool keeps a new text in its session's memory
	durable    string // the tool for durable calls, which gets a new text each time; without sessions, calls have ids
	put        bool   // the payload is put into shared memory once, and the tool returns only its length
	inPlace    bool   // the tool reads its arguments, and the caller reads the result, in shared memory without a copy
	slots      int    // the number of call slots of each worker; zero: the default
	apart      bool   // the workload gets its own host processes, and their memory use is measured
	planted    bool   // calls are slowed down on purpose; see plantSlowdown
	operation  string // what a door does; see doors.go. In largeStage, the tool
	shape      string // the name of the shape whose values are sent; see shapes.go
	durability string // the knob session_durability; empty: the default
	stage      stage
	systems    []string
}

// workloads returns all workloads in the order in which they're measured. Two rows that a ratio compares are close
// together in this order.
func workloads() []workload {
	all := []string{embedded, client, framed, grpcUnary, grpcBidi, processPool, ray}
	large := []string{embedded, client, framed, grpcUnary, processPool, ray}
	ours := []string{embedded, client}
	return slices.Concat([]workload{
		{Name: small, Size: 100, Callers: 1, systems: all},
		{Name: "100 B, async", Size: 100, Callers: 1, async: true, systems: []string{embedded}},
		{Name: "100 B, async, 8 slots, 64 callers", Size: 100, Callers: 64, async: true, slots: 8, systems: []string{embedded}},
		{Name: "100 B, 8 slots, 64 callers", Size: 100, Callers: 64, slots: 8, systems: []string{embedded}},
		{Name: crowdedAsync, Size: 100, Callers: 64, async: true, systems: []string{embedded}},
		{Name: crowded, Size: 100, Callers: 64, systems: all},
		{Name: inSessions, Size: 100, Callers: 64, sessions: 64, systems: []string{embedded, client, cluster}},
		{Name: "10 KiB", Size: 10 << 10, Callers: 1, systems: large},
		{Name: megabyte, Size: 1 << 20, Callers: 1, systems: []string{inPlace, embedded, client, grpcUnary, tcpClient, grpcOverTCP, framed, processPool, ray}},
		{Name: huge, Size: 16 << 20, Callers: 1, systems: append([]string{inPlace}, large...)},
		{Name: array, Size: 8 << 20, Callers: 1, Array: true, systems: []string{inPlace, embedded, client, processPool, ray}},
		{Name: "numpy 8 MiB by Put, one way", Size: 8 << 20, Callers: 1, Array: true, put: true, systems: []string{embedded}},
		{Name: chunks, Size: 100, Callers: 1, chunks: 1000, systems: []string{embedded, client, grpcBidi}},
		{Name: stateWrites, Callers: 64, sessions: 64, counts: true, stage: stateStage, systems: []string{cluster}},
		{Name: json1, Size: 100, Callers: 1, stage: httpStage, systems: []string{overHTTP, fastAPI}},
		{Name: json32, Size: 100, Callers: 32, stage: httpStage, systems: []string{overHTTP, fastAPI}},
		{Name: fewCallers, Size: 100, Callers: 64, apart: true, stage: scaleStage, systems: ours},
		{Name: manyCallers, Size: 100, Callers: 640, apart: true, stage: scaleStage, systems: ours},
		{Name: fewSessions, Size: 100, Callers: 64, sessions: 1000, apart: true, stage: scaleStage, systems: ours},
		{Name: manySessions, Size: 100, Callers: 64, sessions: 10000, apart: true, stage: scaleStage, systems: ours},
		{Name: cold, Callers: 1, stage: coldStage, systems: []string{command, bareImport}},
		// Only --check measures the next three workloads.
		{Name: asyncChanges, Size: 100, Callers: 64, sessions: 64, remembers: true, durability: "async"},
		{Name: syncChanges, Size: 100, Callers: 64, sessions: 64, remembers: true, durability: "sync", slots: durableSlots},
		{Name: oneMoreWorker, Callers: 1, stage: coldStage},
	}, durableWorkloads(), doorWorkloads(), shapeWorkloads(), largeWorkloads())
}

func findWorkload(name string) (workload, error) {
	for _, w := range workloads() {
		if w.Name == name {
			return w, nil
		}
	}
	return workload{}, fmt.Errorf("there is no workload %q", name)
}
