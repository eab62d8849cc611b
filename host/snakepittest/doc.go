// Package snakepittest tests programs that call Python tools, without Python. [Start]
// runs a host whose tools are Go functions, and returns a snakepit.Caller for the code
// under test:
//
//	func TestReport(t *testing.T) {
//		sp := snakepittest.Start(t,
//			snakepittest.Tool("square", func(_ context.Context, in struct{ N int }) (int, error) {
//				return in.N * in.N, nil
//			}),
//		)
//		report, err := newReport(t.Context(), sp)
//		…
//	}
//
// Only the Python processes are replaced. Routing, queues, sessions, deadlines and host
// tools are those of a real host, and all values cross the same protocol, so a value that
// can't travel fails here as well.
//
// A tool that needs its session, metadata or host tools takes a *worker.Call: make it with
// worker.Func or worker.Generator of package plugin/worker. [StartPools] sets the size of
// pools and queues.
//
// The CheckTools of a generated client needs a fake for each of its tools, with a stream where
// the tool has one. It doesn't compare a fake's types, so write fakes with the generated ones.
//
// It works inside a testing/synctest bubble.
//
// This package is for programs that use Snakepit.
//
// # Jobs
//
// snakepit.Submit keeps a job in memory, with a real host's rules for ids, Replace, attempts and the order in a
// session. No clock starts it. It runs at [Host.RunJobs], or as soon as a caller waits for its result, whatever its
// time. snakepit.Jobs and [Host.JobArgs] show what was submitted. Cron lines and quotas aren't checked, attempts
// follow each other without a pause, and a job reports no progress. A job runs after those that it needs, and if one
// blocks it, its result fails with conflict. The runs of a repeating job are attempts in its record, and no jobs.
//
// # Errors
//
// An *errdefs.Error that a tool returns arrives as it is, so a test can have any reason.
// [Exception] makes one that looks like a Python exception. Any other error arrives as
// python_exception with its Go type.
//
// # Concurrency
//
// A [Host] is safe for concurrent use. Each worker runs one call at a time unless its
// adapter has more Slots, and a pool has two workers unless its Size says otherwise. So
// a function may run several times at once. Unlike Python's, Go's variables are shared by
// all workers.
package snakepittest
