package storedjobs

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// isBeyond reports whether a job is closed to a client's certificate, because it has an owner or an owner's id or session.
// Other principals are kept to their jobs by their prefixes.
func isBeyond(p *access.Principal, job jobwire.Job) bool {
	return p.IsClient() && (job.Caller != "" || !p.Reaches(job.ID) || !p.Reaches(job.Session))
}

// checkReach refuses a client's request that names a job or a session beyond the client.
func (l *Layer) checkReach(ctx context.Context, p *access.Principal, r jobwire.Request) error {
	if !p.IsClient() {
		return nil
	}
	ids := []string{r.ID, r.Session, r.Prefix}
	if r.Job != nil {
		ids = append(append(ids, r.Job.Session), r.Job.Needs...)
	}
	if err := p.CheckReach(ids...); err != nil {
		return err
	}
	return l.checkStored(ctx, r, r.ID, func(job jobwire.Job) bool { return isBeyond(p, job) })
}

// checkReachOfTool keeps a tool that runs for a caller at the cluster's port from the jobs that have an owner. The ids of a tool
// in the session shop look like those of the token shop.
func (l *Layer) checkReachOfTool(ctx context.Context, who caller, r jobwire.Request) error {
	if r.ID == "" || identity.Decode(who.identity).Kind != identity.Cluster {
		return nil
	}
	return l.checkStored(ctx, r, who.id(r.ID), func(job jobwire.Job) bool { return job.Caller != "" })
}

// checkStored refuses a request for the stored job with an id, if that job is closed. It leaves it to the request itself to say
// that there's no such job. A transaction's job replaces only a job of its own owner, so it needs no look at the database.
func (l *Layer) checkStored(ctx context.Context, r jobwire.Request, id string, isClosed func(jobwire.Job) bool) error {
	if touchesNoOtherJob := r.ID == "" || r.Op == jobwire.Prepare || (r.Job != nil && !r.Job.Replace); touchesNoOtherJob {
		return nil
	}
	store, err := l.existing(ctx)
	if store == nil {
		return err
	}
	switch job, err := store.Get(ctx, id); {
	case errdefs.ReasonOf(err) == errdefs.CallNotFound:
		return nil
	case isClosed(job):
		return access.OutOfReach(id)
	default:
		return err
	}
}

// HasJobsOf reports whether the id of any job begins with a name and a slash.
func (l *Layer) HasJobsOf(ctx context.Context, name string) (bool, error) {
	store, err := l.existing(ctx)
	if store == nil {
		return false, err
	}
	first, err := store.List(ctx, jobstore.Filter{Prefix: name + "/"}, "", 1)
	return len(first.Jobs) > 0, err
}
