package storedjobs

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/access"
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
	if touchesNoOtherJob := r.ID == "" || (r.Job != nil && !r.Job.Replace); touchesNoOtherJob {
		return nil
	}
	return l.checkStored(ctx, p, r.ID)
}

// checkStored refuses a stored job that is beyond a client. It leaves it to the request itself to say that there's no such job.
func (l *Layer) checkStored(ctx context.Context, p *access.Principal, id string) error {
	store, err := l.existing(ctx)
	if store == nil {
		return err
	}
	switch job, err := store.Get(ctx, id); {
	case errdefs.ReasonOf(err) == errdefs.CallNotFound:
		return nil
	case isBeyond(p, job):
		return access.OutOfReach(id)
	default:
		return err
	}
}
