package cli

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/output"
)

// lookForBuilds is how often a command that waits for a host asks whether a build is the reason.
const lookForBuilds = time.Second

// showBuilds tells on stderr of each environment that the host waits for, until stop is called.
func (p *program) showBuilds(ctx context.Context, h backend.Host) (stop func()) {
	if p.json() {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var looking sync.WaitGroup
	looking.Go(func() {
		var shown []string
		for {
			select {
			case <-time.After(lookForBuilds):
				shown = p.showNewBuilds(ctx, h, shown)
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		looking.Wait()
	}
}

// showNewBuilds prints the host's notices of builds that aren't in shown, and adds them to shown.
func (p *program) showNewBuilds(ctx context.Context, h backend.Host, shown []string) []string {
	st, err := h.Status(ctx)
	if err != nil {
		return shown // The command's own request reports what is wrong with the host.
	}
	for _, warning := range st.Warnings {
		if envbuilder.IsNotice(warning) && !slices.Contains(shown, warning) {
			shown = append(shown, warning)
			_, _ = fmt.Fprintf(p.stderr, "%s; the host goes on serving, and its log shows the progress …\n", output.Clean(warning))
		}
	}
	return shown
}
