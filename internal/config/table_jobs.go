package config

import "time"

func jobKnobs() []Knob {
	const layer = "jobs"
	return []Knob{
		{
			Name: "job_database", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, Secret: true,
			Text: "The URL of the PostgreSQL that has the stored jobs, the same on all nodes of a cluster. Without it, a single host keeps them in its data directory, and a cluster refuses them.",
			slot: in(func(s *Settings) *string { return &s.JobDatabase }),
		},
		{
			Name: "job_ttl", Kind: Duration, Default: "24h", Min: "1s", Max: "8760h", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How long a stored job and its outcome stay after its end. Unless you set it, a failed job and a run of a repeating job stay for 30 days, though a new job may take their id and their room.",
			slot: in(func(s *Settings) *time.Duration { return &s.JobTTL }),
		},
		{
			Name: "job_share", Kind: Number, Default: "0.5", Min: "0", Max: "1", Scope: OfPool, Layer: layer, Effect: Live,
			Text: "The part of the pool's slots that stored jobs may take. They get at least one.",
			slot: in(func(s *Settings) *float64 { return &s.JobShare }),
		},
		{
			Name: "max_jobs", Kind: Int, Default: "2000000", Min: "1", Max: "1000000000", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "How many unfinished stored jobs one token or JWT subject may have. Callers without a token count as one, and all together may have ten times as many.",
			slot: in(func(s *Settings) *int { return &s.MaxJobs }),
		},
		{
			Name: "max_job_bytes", Kind: Bytes, Default: "8GiB", Min: "1KiB", Max: "1024GiB", Scope: OfHost, Layer: layer, Effect: ByRestart,
			Text: "As `max_jobs`, for the size of the jobs with their arguments and outcomes, until `job_ttl` after their ends.",
			slot: in(func(s *Settings) *int64 { return &s.MaxJobBytes }),
		},
	}
}
