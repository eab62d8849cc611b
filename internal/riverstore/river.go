package riverstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"log/slog"
	"strconv"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/go-hclog"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver"
	"github.com/riverqueue/river/rivertype"
)

// rescueQueue has the runs of lost nodes. Every node takes them at once, since their calls may be running.
const rescueQueue = "rescued"

// runArgs are the arguments of a River job, which is one run of a job.
type runArgs struct {
	Seq  int64  `json:"seq"`
	Pool string `json:"pool"`
}

// Kind implements river.JobArgs.
func (runArgs) Kind() string { return "snakepit_run" }

func argsOf(run *rivertype.JobRow) (args runArgs) {
	_ = json.Unmarshal(run.EncodedArgs, &args) // No job has the seq zero.
	return args
}

// queueOf returns a name that River accepts.
func queueOf(pool string) string { return "pool-" + strconv.FormatUint(xxhash.Sum64String(pool), 36) }

func runsOf(jobs []job) (runs []river.InsertManyParams) {
	for _, j := range jobs {
		opts := &river.InsertOpts{Queue: queueOf(j.pool), MaxAttempts: 1}
		if j.Lost != 0 {
			opts.Queue = rescueQueue
		}
		runs = append(runs, river.InsertManyParams{Args: runArgs{Seq: j.seq, Pool: j.pool}, InsertOpts: opts})
	}
	return runs
}

func queueConfig() river.QueueConfig { return river.QueueConfig{MaxWorkers: river.QueueNumWorkersMax} }

// newRiver makes a client without a leader. The store deletes each run at its end, and rescues runs in seconds.
func (s *store) newRiver() (*river.Client[*sql.Tx], error) {
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(ctx context.Context, run *river.Job[runArgs]) error {
		s.work(ctx, run.ID, run.Args.Seq)
		return nil
	}))
	debugLog := s.cfg.Log.Named("river").StandardWriter(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug})
	return river.NewClient[*sql.Tx](steeredDriver{Driver: s.db.River, store: s}, &river.Config{
		ID: s.node, Schema: s.db.riverSchema(), Workers: workers, Queues: map[string]river.QueueConfig{rescueQueue: queueConfig()},
		FetchCooldown: river.FetchCooldownMin, JobTimeout: -1, LeaderElectionDisabled: true,
		Logger: slog.New(slog.NewTextHandler(debugLog, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
}

// limits is Config.Limits for the pools whose queues River works.
func (s *store) limits() map[string]int {
	limits := map[string]int{}
	for pool, limit := range s.cfg.Limits() {
		if !s.queues[pool] && s.refuseAway() == nil {
			s.queues[pool] = s.river.Queues().Add(queueOf(pool), queueConfig()) == nil
		}
		if s.queues[pool] {
			limits[pool] = limit
		}
	}
	return limits
}

func (c *change) countUnfetched(ctx context.Context) (map[string]int, error) {
	counts := map[string]int{}
	scan := func(rows *sql.Rows) error {
		var queue string
		var n int
		err := rows.Scan(&queue, &n)
		counts[queue] = n
		return err
	}
	return counts, c.each(ctx, scan, "SELECT queue, count(*) FROM snakepit.river_job WHERE state = 'available' GROUP BY queue")
}

// steeredDriver changes three things in River's driver. A fetch takes only what the node has room for, which River would have
// fixed at the start. The node that releases a run wakes its own fetch, which River on SQLite would poll for. And River doesn't
// complete a run, since the transaction with the run's outcome has deleted it.
type steeredDriver struct {
	riverdriver.Driver[*sql.Tx]

	store *store
}

func (d steeredDriver) SupportsListener() bool     { return true }
func (d steeredDriver) SupportsListenNotify() bool { return false }

func (d steeredDriver) GetListener(*riverdriver.GetListenenerParams) riverdriver.Listener {
	return d.store.wakeUps
}

func (d steeredDriver) GetExecutor() riverdriver.Executor {
	return steeredExecutor{Executor: d.Driver.GetExecutor(), store: d.store}
}

type steeredExecutor struct {
	riverdriver.Executor

	store *store
}

func (e steeredExecutor) JobGetAvailable(ctx context.Context, params *riverdriver.JobGetAvailableParams) (*riverdriver.JobGetAvailableResult, error) {
	own, held := *params, &e.store.held
	limits := e.store.cfg.Limits()
	leavesRescues := e.store.db.IsShared && len(limits) == 0 // to the nodes that start jobs
	if params.Queue != rescueQueue || leavesRescues {
		pool := poolOf(params.Queue, limits)
		own.MaxToLock = held.reserve(pool, limits[pool])
		defer held.unreserve(pool, own.MaxToLock)
	}
	if own.MaxToLock == 0 || e.store.refuseAway() != nil {
		return &riverdriver.JobGetAvailableResult{}, nil
	}
	fetched, err := e.Executor.JobGetAvailable(ctx, &own)
	if err != nil {
		return nil, err
	}
	for _, run := range fetched.Jobs {
		held.add(run.ID, argsOf(run).Pool)
	}
	e.store.readAhead(ctx, fetched.Jobs)
	return fetched, nil
}

func (steeredExecutor) JobSetStateIfRunningMany(context.Context, *riverdriver.JobSetStateIfRunningManyParams) ([]*rivertype.JobRow, error) {
	return nil, nil
}

// poolOf returns a name that no pool has, if the queue is of none of these pools.
func poolOf(queue string, limits map[string]int) string {
	for pool := range limits {
		if queueOf(pool) == queue {
			return pool
		}
	}
	return "/"
}

// wakeUps is a riverdriver.Listener within the process.
type wakeUps chan *riverdriver.Notification

// send never blocks. River looks each second by itself.
func (w wakeUps) send(queue string) {
	select {
	case w <- &riverdriver.Notification{Topic: "river_insert", Payload: `{"queue":"` + queue + `"}`}:
	default:
	}
}

func (w wakeUps) WaitForNotification(ctx context.Context) (*riverdriver.Notification, error) {
	select {
	case n := <-w:
		return n, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (wakeUps) Close(context.Context) error            { return nil }
func (wakeUps) Connect(context.Context) error          { return nil }
func (wakeUps) Listen(context.Context, string) error   { return nil }
func (wakeUps) Ping(context.Context) error             { return nil }
func (wakeUps) Schema() string                         { return "" }
func (wakeUps) SetAfterConnectExec(string)             {}
func (wakeUps) Unlisten(context.Context, string) error { return nil }
