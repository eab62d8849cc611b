package activity

import (
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/stats"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

//nolint:gosec // a pid and these counts fit 32 bits
func workerToWire(w poolstatus.Worker) *snakepitv1.WorkerStatus {
	wire := &snakepitv1.WorkerStatus{
		Id: string(w.ID), Pool: w.Pool, State: string(w.State), Calls: w.Calls, RssBytes: w.RSS,
		Pid: int32(w.Process.PID), Slots: uint32(w.Slots), Busy: uint32(w.Busy), SessionCount: uint32(w.Sessions),
		Errors: w.Errors, LastError: string(w.LastError), RunTimeUs: micros(w.RunTime), Devices: w.Devices,
		NotForked: w.NotForked, Sandbox: w.Sandbox, Runtime: w.Runtime, Sdk: w.SDK, Executable: strings.ToValidUTF8(w.Executable, "?"),
	}
	if !w.StartedAt.IsZero() {
		wire.StartedAt = timestamppb.New(w.StartedAt)
	}
	return wire
}

func toolToWire(pool, name string, t stats.ToolTotals) *snakepitv1.ActivityTool {
	run := &snakepitv1.Histogram{SumUs: micros(t.RunTime.Sum), MaxUs: micros(t.RunTime.Max)}
	for _, b := range t.RunTime.Buckets {
		run.Buckets = append(run.Buckets, &snakepitv1.HistogramBucket{FromUs: micros(b.From), BelowUs: micros(b.Below), Count: b.Count})
	}
	byReason := map[string]uint64{}
	for reason, n := range t.Errors {
		byReason[string(reason)] = n
	}
	return &snakepitv1.ActivityTool{Pool: pool, Tool: name, Ok: t.OK, Errors: byReason, RunTime: run}
}

func entryToWire(e *entry) *snakepitv1.ActivityEntry {
	wire := &snakepitv1.ActivityEntry{
		Number: e.number, At: timestamppb.New(e.at), Count: 1, Message: e.message, Detail: e.detail,
		Pool: e.Pool, Worker: e.Worker,
	}
	if e.level != hclog.NoLevel {
		wire.Level = e.level.String()
	}
	return wire
}

func failureToEntry(r *snakepitv1.CallRecord) *snakepitv1.ActivityEntry {
	wire := &snakepitv1.ActivityEntry{
		Number: micros(r.GetAt().AsTime().Sub(time.Unix(0, 0))), At: r.GetAt(), Count: 1,
		Reason: r.GetReason(), Message: r.GetMessage(), Detail: r.GetDetail(),
		Pool: r.GetPool(), Worker: r.GetWorker(), Tool: r.GetTool(), Session: r.GetSession(), Call: r.GetId(),
	}
	if r.GetJob() {
		wire.Call = jobs.RunID(r.GetId())
	}
	return wire
}

func micros(d time.Duration) uint64 { return uint64(max(d, 0) / time.Microsecond) }
