package assembly

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
)

// leftJobs are the jobs that the last host had queued at its Detach.
type leftJobs struct {
	path   string
	engine *host.Host
	logger hclog.Logger
	queue  func(context.Context) // nil: the last host didn't detach
	queued chan struct{}         // closed when run has returned
}

// open gives the engine the jobs that the last host had at its Detach.
func (j *leftJobs) open() {
	jobs, err := os.ReadFile(j.path)
	if err == nil {
		j.queue = j.engine.Handover().Succeed(jobs)
	} else if !errors.Is(err, fs.ErrNotExist) {
		j.logger.Warn("the jobs that waited under the last host are lost", "error", err)
	}
}

// run queues those jobs. Their file goes first, so that no later host runs them again.
func (j *leftJobs) run(ctx context.Context) {
	defer close(j.queued)
	if j.queue == nil {
		return
	}
	select {
	case <-j.engine.Seated():
	case <-ctx.Done():
		return
	}
	if err := os.Remove(j.path); err != nil {
		j.logger.Warn("the file with the last host's jobs stays", "error", err)
	}
	j.queue(ctx)
	j.queue = nil // It holds their arguments.
}

// await keeps the program's first calls behind those jobs, and lets its next Detach find them in the queues.
func (j *leftJobs) await(ctx context.Context) {
	select {
	case <-j.queued:
	case <-ctx.Done():
	}
}
