package storedjobs

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	schedulePrefix = "schedule:"
	// A node looks at its own tools every toolsLook. It looks at the store when they have changed, and else every storeLook.
	toolsLook, storeLook = time.Second, 10 * time.Second
	// removalLag is how long other nodes may go on declaring a schedule after a deploy has removed its pool from this node.
	removalLag  = time.Minute
	noArguments = "\x80" // an empty map
)

// declaration is the schedule that a tool declares.
type declaration struct {
	pool, tool, cron, zone string
	every                  time.Duration
	isIdempotent, yields   bool
}

func (d declaration) isPlanOf(job jobwire.Job) bool {
	return job.Cron == strings.Join(strings.Fields(d.cron), " ") && job.Zone == d.zone && job.Every == d.every.Microseconds()
}

func scheduleID(pool, tool string) string { return schedulePrefix + pool + ":" + tool }

// declarationsOf returns the schedules of some tools by their ids.
func declarationsOf(tools []driver.OfferedTool) map[string]declaration {
	all := map[string]declaration{}
	for _, t := range tools {
		if h := toolhints.Of(t.Tool); t.Pool != "" && (h.Cron != "" || h.Every != 0) {
			all[scheduleID(t.Pool, t.Name)] = declaration{t.Pool, t.Name, h.Cron, h.Zone, time.Duration(h.Every * float64(time.Second)), t.Idempotent, t.Stream}
		}
	}
	return all
}

func (d declaration) submission() *jobwire.Submission {
	return &jobwire.Submission{Tool: d.tool, Pool: d.pool, Args: []byte(noArguments), Cron: d.cron, Zone: d.zone, Every: d.every.Microseconds(), Replace: true}
}

// CheckSchedules refuses a pool's tools if one declares a schedule that can't be read. Without a driver, none can run.
func (l *Layer) CheckSchedules(pool string, tools []driver.Tool) error {
	if l.cfg.Driver == nil {
		return nil
	}
	for _, t := range tools {
		for id, d := range declarationsOf([]driver.OfferedTool{{Tool: t, Pool: pool}}) {
			if err := l.cfg.Driver.Check(jobstore.New{ID: id, Plan: *d.submission()}); err != nil {
				e := errdefs.New(errdefs.StartFailed, "the schedule that the tool %s of pool %s declares is wrong: %s", d.tool, pool, errdefs.MessageOf(err))
				e.Hint = errdefs.Of(err).Hint
				return e
			}
		}
	}
	return nil
}

// declarationsFor returns what the code of the live nodes declares for an id.
func (l *Layer) declarationsFor(id string) (all []declaration) {
	if !strings.HasPrefix(id, schedulePrefix) {
		return nil
	}
	for _, t := range slices.Concat(l.lookups.OwnTools(), l.lookups.OthersTools()) {
		if scheduleID(t.Pool, t.Name) == id {
			all = slices.AppendSeq(all, maps.Values(declarationsOf([]driver.OfferedTool{t})))
		}
	}
	return all
}

func (l *Layer) refuseDeclared(id string) error {
	if len(l.declarationsFor(id)) == 0 {
		return nil
	}
	e := errdefs.New(errdefs.Conflict, "the job's tool declares this schedule, so it exists as long as the code does that")
	e.Hint = "change the tool's cron or every, and reload or deploy; `snakepit jobs pause` holds all jobs back"
	return e
}

// refuseScheduleID keeps the ids that scheduleID can give for the schedules that tools declare, now or later.
func refuseScheduleID(id string) error {
	if rest, has := strings.CutPrefix(id, schedulePrefix); !has || !strings.Contains(rest, ":") || strings.Contains(rest, "/") {
		return nil
	}
	e := errdefs.New(errdefs.InvalidArguments, "ids of the form %sPOOL:TOOL belong to the schedules that tools declare; this job wasn't stored", schedulePrefix)
	e.Hint = "choose another id"
	return e
}

// KeepSchedules makes the store's schedules those that the tools declare, until ctx ends.
func (l *Layer) KeepSchedules(ctx context.Context) {
	k := keeper{Layer: l, stored: map[string]declaration{}, hadPool: map[string]time.Time{}}
	var seen map[string]declaration
	var looked time.Time
	for !l.cfg.SkipsSchedules && sleep.For(ctx, toolsLook) {
		for _, pool := range l.cfg.Engine.Pools() {
			k.hadPool[pool] = time.Now()
		}
		own := declarationsOf(l.lookups.OwnTools())
		if l.cfg.MayStart() && (!maps.Equal(own, seen) || time.Since(looked) > storeLook) {
			k.warn(k.keep(ctx, own))
			seen, looked = own, time.Now()
		}
		l.noteMissedRuns(ctx, slices.Sorted(maps.Keys(own)))
	}
}

// keeper changes a schedule only when this node's own declaration changes, or when no live node declares it as it's
// stored. So nodes with different code don't take turns at it.
type keeper struct {
	*Layer

	stored  map[string]declaration // by this process
	hadPool map[string]time.Time   // when this node last had each pool
}

func (k keeper) keep(ctx context.Context, own map[string]declaration) (warnings []string) {
	maps.DeleteFunc(k.stored, func(id string, d declaration) bool { return own[id] != d })
	present, err := k.present(ctx)
	if err != nil { // The status has the store's trouble.
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(own)) {
		isInForce := slices.ContainsFunc(k.declarationsFor(id), func(d declaration) bool { return d.isPlanOf(present[id]) })
		if isInForce && k.stored[id] == own[id] {
			continue
		}
		if err := k.declare(ctx, id, own[id]); err != nil && ctx.Err() == nil {
			warnings = append(warnings, own[id].notInForce(errdefs.Of(err), present[id]))
		}
	}
	for id, job := range present {
		if k.knowsCodeOf(job.Pool) && len(k.declarationsFor(id)) == 0 {
			_, _ = (*k.store.Load()).Cancel(ctx, id) // The next look tries again.
		}
	}
	return warnings
}

// knowsCodeOf reports whether this node can tell that nothing declares a pool's schedule: it has started the pool, or the
// pool was removed. A pool that a node hasn't had lately may be that of another node, which is down.
func (k keeper) knowsCodeOf(pool string) bool {
	if slices.Contains(k.cfg.Engine.Pools(), pool) {
		_, hasStarted := k.lookups.Shares()[pool]
		return hasStarted
	}
	return !k.cfg.IsNode || time.Since(k.hadPool[pool]) < removalLag
}

// notInForce is the warning for a schedule that wasn't stored. earlier is the zero Job if the store has none.
func (d declaration) notInForce(why *errdefs.Error, earlier jobwire.Job) string {
	text := "the schedule that the tool " + d.tool + " of pool " + d.pool + " declares isn't in force"
	if earlier.ID != "" {
		text += ", and its earlier one goes on"
	}
	return strings.TrimSuffix(text+": "+why.Message+"; "+why.Hint, "; ")
}

func (k keeper) declare(ctx context.Context, id string, d declaration) error {
	self := caller{identity: identity.Local, principal: access.Trusted()}
	_, err := k.submit(ctx, request{Request: jobwire.Request{Op: jobwire.Submit, ID: id, Job: d.submission()}, caller: self, isDeclaration: true})
	if err == nil {
		k.stored[id] = d
	}
	return err
}

// present returns the declared schedules that the store has, by their ids.
func (k keeper) present(ctx context.Context) (map[string]jobwire.Job, error) {
	all := map[string]jobwire.Job{}
	store, err := k.existing(ctx)
	for page := (jobwire.Page{}); store != nil && err == nil; {
		page, err = store.List(ctx, jobstore.Filter{Prefix: schedulePrefix}, page.Next, maxPage)
		for _, job := range page.Jobs {
			repeats := job.Every != 0 || job.Cron != ""
			if job.ID == scheduleID(job.Pool, job.Tool) && repeats && job.Ended == 0 && !job.IsStopping {
				all[job.ID] = job
			}
		}
		if page.Next == "" {
			break
		}
	}
	return all, err
}

// warn logs the warnings that are new, and keeps all for the status.
func (k keeper) warn(warnings []string) {
	earlier := k.scheduleWarnings.Swap(&warnings)
	for _, text := range warnings {
		if earlier == nil || !slices.Contains(*earlier, text) {
			k.cfg.Store.Log.Error(text)
		}
	}
}
