package storedjobs

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (l *Layer) submit(ctx context.Context, r request) (any, error) {
	if err := l.refuseWithoutStore(); err != nil {
		return nil, err
	}
	if r.Job == nil {
		return nil, errdefs.New(errdefs.InvalidArguments, "the request has no job")
	}
	if err := refuseScheduleID(r.id(r.ID)); err != nil && !r.isDeclaration {
		return nil, err
	}
	job, err := l.check(ctx, r)
	if repeated, isRepeat := l.repeatedWithoutTool(ctx, r, err); isRepeat {
		return l.view(r.caller, repeated), nil
	}
	if err == nil && l.store.Load() == nil { // A job that is refused makes no store.
		err = l.cfg.Driver.Check(job)
	}
	if err != nil {
		return nil, errdefs.Locate(err, errdefs.Where{Tool: names.Cut(r.Job.Tool)})
	}
	store, err := l.open(ctx)
	if err != nil {
		return nil, err
	}
	if r.Op == jobwire.Prepare {
		prepared, err := store.Prepare(job)
		prepared.Job = l.view(r.caller, prepared.Job)
		return prepared, err
	}
	stored, err := store.Submit(ctx, job)
	return l.view(r.caller, stored), err
}

// deferCall answers jobwire.Defer. The key is reserved first, so that no call with it runs beside the job.
func (l *Layer) deferCall(ctx context.Context, r request) (any, error) {
	if canStore := l.refuseWithoutStore() == nil; !canStore {
		return jobwire.Job{}, nil
	}
	if r.ID == "" {
		return l.submit(ctx, r)
	}
	isFree, undo, err := l.lookups.Reserve(ctx, r.id(r.ID), l.cfg.Store.TTL)
	if !isFree || err != nil {
		return jobwire.Job{}, err
	}
	job, err := l.submit(ctx, r)
	if err != nil && !errdefs.MayHaveRun(err) {
		undo()
	}
	return job, err
}

// repeatedWithoutTool finds the job that a submission repeats, if that was refused since the job's tool has gone or changed.
func (l *Layer) repeatedWithoutTool(ctx context.Context, r request, refusal error) (job jobwire.Job, isRepeat bool) {
	store := l.store.Load()
	hasChanged := errdefs.ReasonOf(refusal) == errdefs.InvalidArguments && errdefs.Of(refusal).Path != ""
	if (!isMissing(refusal) && !hasChanged) || store == nil || r.Op == jobwire.Prepare || r.Job.Replace {
		return job, false
	}
	job, err := (*store).Get(ctx, r.id(r.ID))
	call := driver.Request{Tool: r.Job.Tool, Pool: cmp.Or(r.Job.Pool, job.Pool), Session: driver.SessionID(r.session(r.Job.Session)), Payload: r.Job.Args}
	repeatsAlike := job.Every == r.Job.Every && job.Cron == r.Job.Cron && job.Zone == r.Job.Zone
	return job, err == nil && repeatsAlike && job.Digest == callids.Digest(call)
}

// check refuses what a call would be refused for at once, and what can't be stored.
func (l *Layer) check(ctx context.Context, r request) (n jobstore.New, err error) {
	id := r.id(cmp.Or(r.ID, rand.Text()))
	if err := checkID(r.ID, id); err != nil {
		return n, err
	}
	call, err := l.admit(r)
	if err != nil {
		return n, err
	}
	target, err := l.findTarget(ctx, r, call.request())
	if err != nil {
		return n, err
	}
	var takes schema // A host tool checks the names itself.
	if target.Pool != "" {
		takes = l.schemas.of(target.Tool)
	}
	if err := takes.parameters.Check(call.Call.Args); err != nil {
		return n, err
	}
	call.Types = takes.digest
	call.Call.Pool, call.Call.Idempotent = target.Pool, call.Call.Idempotent || target.Idempotent
	n = jobstore.New{
		ID: id, Owner: r.owner, Party: cmp.Or(call.Call.Caller, call.Call.Session, r.carrier.Caller), Plan: call.Call,
		Digest: callids.Digest(call.request()), IsDeclared: call.Declared, IsDeferred: r.Op == jobwire.Defer, Yields: target.Stream,
	}
	if r.isDeclaration { // So no backlog of other jobs keeps it from its turn.
		n.Party = id
	}
	n.Plan.Args = nil
	if call.Call.Session != "" && target.Pool != "" {
		if err := l.bindSession(ctx, &n, &call, target); err != nil {
			return n, err
		}
		if r.Op != jobwire.Prepare { // A session's expiry depends on its jobs, so this may ask the database.
			l.noteSessionLeft(ctx, &n)
			l.repeatAcrossMove(ctx, &n, call.request())
		}
	}
	n.Call = call.encode()
	if l.cfg.Store.URL == "" {
		err = l.cfg.CheckRoom(len(n.Call))
	}
	return n, err
}

func checkID(given, whole string) error {
	if given == "." || given == ".." {
		return errdefs.New(errdefs.InvalidArguments, "%q can't be a job's id, since that is a part of its address", given)
	}
	if err := names.CheckID("job", whole); err != nil {
		return err
	}
	return nil
}

// admit returns the call as its caller may make it.
func (l *Layer) admit(r request) (storedCall, error) {
	call := storedCall{Call: *r.Job, Identity: r.identity, Tables: r.carrier.Tables, Declared: r.carrier.Declared, IsCallers: r.worker == nil}
	if driver.IsReserved(call.Call.Tool) || toolhints.IsRelay(call.Call.Tool) {
		return call, errdefs.New(errdefs.InvalidToolName, "%s is one of the host's own tools, and no job", names.Cut(call.Call.Tool))
	}
	admitted := call.request()
	if err := r.principal.Admit(&admitted, l.cfg.Engine.Tools); err != nil {
		return call, err
	}
	call.Call.Pool, call.Call.Session, call.Call.Caller = admitted.Pool, r.session(r.Job.Session), cmp.Or(r.owner, r.Job.Caller)
	call.Call.Metadata = withTrace(r.Job.Metadata, r.carrier.Metadata)
	call.Call.Needs = nil
	for _, id := range r.Job.Needs {
		call.Call.Needs = append(call.Call.Needs, r.neededID(id))
	}
	if r.worker != nil { // With a pool's name, no host tool is found, so the knob host_tools holds.
		call.Call.Pool = cmp.Or(call.Call.Pool, r.worker.pool)
	}
	return call, jobwire.CheckArguments(call.Call.Args)
}

// withTrace adds the metadata of the request that has carried a job, as far as the limit allows.
func withTrace(own, carried map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, carried)
	maps.Copy(all, own)
	if names.CheckMetadata(all) != nil {
		return own
	}
	return all
}

func (l *Layer) findTarget(ctx context.Context, r request, call driver.Request) (jobs.Target, error) {
	target, err := l.lookups.Target(ctx, call)
	if err != nil {
		return target, r.principal.Redact(ctx, err)
	}
	if size := int64(len(call.Payload)); target.MaxPayload > 0 && size > target.MaxPayload {
		return target, errdefs.New(errdefs.PayloadTooLarge, "%d bytes; the pool takes at most %d", size, target.MaxPayload)
	}
	if target.InputStream != "" {
		return target, errdefs.New(errdefs.InvalidArguments, "tool %s reads the stream %s, and a job can't have one: chunks aren't stored", call.Tool, target.InputStream)
	}
	return target, nil
}
