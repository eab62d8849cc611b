package cli

import (
	"cmp"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/joining"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// latestRecord describes the last host that has started in a data directory, even if it doesn't listen yet.
func latestRecord(dir string) (assembly.Record, error) {
	if r, found := joining.Read(dir); found {
		return r, nil
	}
	return assembly.ReadRecord(dir)
}

func waitsToJoin(dir string) func() bool {
	return func() bool {
		_, found := joining.Read(dir)
		return found
	}
}

// explainJoining replaces the error that no host answers, if that host is a node that waits for its cluster.
func (p *program) explainJoining(unanswered error) error {
	if errdefs.ReasonOf(unanswered) != errdefs.HostUnreachable || p.namesAddress() != "" {
		return unanswered
	}
	return cmp.Or(p.refuseJoining(), unanswered)
}

// refuseJoining fails if the data directory has a node that waits for its cluster.
func (p *program) refuseJoining() error {
	dir, _ := p.dataDir() // without one, no node waits
	r, found := joining.Read(dir)
	if !found {
		return nil
	}
	if used, _ := assembly.InUse(dir); !used {
		return nil
	}
	e := errdefs.New(errdefs.HostUnreachable, "the node in %s, process %d, isn't serving yet: it waits for its cluster, or builds the deployed version", dir, r.PID)
	return withHintOf(e, "its log says what it waits for, and `snakepit stop` ends it")
}
