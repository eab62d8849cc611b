package config

import "github.com/snakepit-go/snakepit/internal/defaults"

func sessionWorkerKnobs() []Knob {
	const layer = "session"
	return []Knob{
		{
			Name: "worker_per_session", Kind: Bool, Default: "false", Scope: OfPool, Layer: layer, Effect: ByWorkers,
			Text: "Whether each session gets a worker and a folder of its own, which no other session ever gets. A call without a session gets a worker that ends with the call. `pool_size` and `spare_workers` together are then the workers that wait for a session.",
			slot: in(func(s *Settings) *bool { return &s.WorkerPerSession }),
		},
		{
			Name: "max_session_workers", Kind: Int, Default: written(defaults.MaxSessionWorkers), Min: "1", Max: "10000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "With `worker_per_session`, how many sessions of the pool may have a worker on this node. A further session is refused with session_quota. A sleeping session has no worker.",
			slot: in(func(s *Settings) *int { return &s.MaxSessionWorkers }),
		},
		{
			Name: "max_session_workers_per_token", Kind: Int, Default: written(defaults.MaxSessionWorkersPerToken), Min: "1", Max: "10000", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "How many of `max_session_workers` one token, one subject of JWTs or one queue name may have.",
			slot: in(func(s *Settings) *int { return &s.MaxSessionWorkersPerToken }),
		},
		{
			Name: "host_tools", Kind: Texts, Default: "*", Scope: OfPool, Layer: "worker", Effect: Live,
			Text: "The host tools that the pool's workers may call. In a name, * stands for any text. A pool with a sandbox may call none unless this is set. A session's state and memory need no entry here.",
			slot: in(func(s *Settings) *[]string { return &s.HostTools }),
		},
	}
}
