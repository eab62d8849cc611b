package storedjobs

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// deleteOne answers jobwire.Delete.
func (l *Layer) deleteOne(ctx context.Context, r request) (any, error) {
	return l.onJob(ctx, r, jobstore.Store.Delete)
}

// deleteAll answers jobwire.DeleteAll.
func (l *Layer) deleteAll(ctx context.Context, r request) (any, error) {
	var count jobwire.Count
	store, filter, err := l.filterOf(ctx, r)
	filter.Spares = func(job jobwire.Job) bool { return isBeyond(r.principal, job) }
	if store != nil {
		count.Jobs, err = store.DeleteAll(ctx, filter)
	}
	return count, err
}
