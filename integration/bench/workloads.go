package main

// The systems.
const (
	embedded    = "embedded"
	unobserved  = "embedded, no telemetry"
	inPlace     = "embedded, in place"
	client      = "client"
	framed      = "framed socket"
	grpcUnary   = "gRPC unary"
	grpcBidi    = "gRPC bidi"
	processPool = "ProcessPoolExecutor"
	ray         = "Ray"
)

// The workloads that have targets.
const (
	small    = "100 B"
	crowded  = "100 B, 64 callers"
	megabyte = "1 MiB"
	array    = "numpy 8 MiB"
)

// workload is what is sent, and sent back.
type workload struct {
	Name    string `json:"name"`
	Size    int    `json:"size"` // in bytes
	Callers int    `json:"callers"`
	Array   bool   `json:"array"` // of float64, instead of bytes
	chunks  int    // it comes back so many times, as a stream
	session bool   // each caller has one
	put     bool   // it's placed once, and only its length comes back
	inPlace bool   // the tool reads its arguments in place, and the caller its result
	systems []string
}

func workloads() []workload {
	all := []string{embedded, client, framed, grpcUnary, grpcBidi, processPool, ray}
	large := []string{embedded, client, framed, grpcUnary, processPool, ray}
	return []workload{
		{Name: small, Size: 100, Callers: 1, systems: all},
		{Name: crowded, Size: 100, Callers: 64, systems: all},
		{Name: "100 B, 64 sessions", Size: 100, Callers: 64, session: true, systems: []string{embedded, client}},
		{Name: "10 KiB", Size: 10 << 10, Callers: 1, systems: large},
		{Name: megabyte, Size: 1 << 20, Callers: 1, systems: append([]string{inPlace}, large...)},
		{Name: "16 MiB", Size: 16 << 20, Callers: 1, systems: append([]string{inPlace}, large...)},
		{Name: array, Size: 8 << 20, Callers: 1, Array: true, systems: []string{inPlace, embedded, client, processPool, ray}},
		{Name: "numpy 8 MiB by Put, one way", Size: 8 << 20, Callers: 1, Array: true, put: true, systems: []string{embedded}},
		{Name: "1,000 chunks of 100 B", Size: 100, Callers: 1, chunks: 1000, systems: []string{embedded, client, grpcBidi}},
	}
}

// target is a ratio of two systems' figures.
type target struct {
	workload, system, beside string
	rate                     bool    // of calls a second, at least; else of the median time, at most
	goal, must               float64 // must zero: there is none
}

func targets() []target {
	return []target{
		{small, embedded, grpcUnary, false, 0.2, 0.25},
		{crowded, embedded, grpcBidi, true, 10, 5},
		{megabyte, embedded, grpcUnary, false, 0.08, 0.25},
		{megabyte, inPlace, grpcUnary, false, 0.08, 0.25},
		{array, embedded, processPool, false, 0.05, 0.15},
		{array, inPlace, processPool, false, 0.05, 0.15},
		{small, client, embedded, false, 1.5, 0},
	}
}

func (t target) meets(ratio, limit float64) bool {
	return t.rate && ratio >= limit || !t.rate && ratio <= limit
}
