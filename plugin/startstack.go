package plugin

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/stacks"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// stackTime is how long a process may take to say what it's doing. Only a process that is stopped,
	// or waits for a disk, takes long.
	stackTime = 5 * time.Second
	// stackInterval is the time between two requests for the stack.
	stackInterval = 50 * time.Millisecond
)

// endStart ends a process whose start is over. A process that has used up its time prints its stack
// first, so that the error can say what it was doing. The kernel may give the signal to a thread that
// has no part in the start, and then that thread's stack is printed. So endStart repeats the signal
// until it has the whole stack of the main thread.
func (p *process) endStart(ctx context.Context) {
	defer p.Signal(sigKill)
	if !errors.Is(ctx.Err(), context.DeadlineExceeded) || p.identity().PID <= 0 {
		return
	}
	if !p.log.mainStack.begin(p.log.last()) {
		return
	}
	enough := time.After(stackTime)
	for askForStack(p.identity()) {
		select {
		case <-p.exited:
			return
		case <-enough:
			return
		case <-time.After(stackInterval):
		}
		p.takeStackFile()
		if len(p.log.mainStack.report()) > 0 {
			return
		}
	}
}

// endIfLate is endStart for a start that has failed at about its deadline. The worker and go-plugin have timers
// of their own for that deadline, which may end the start a moment before ctx does.
func (s *startup) endIfLate(ctx context.Context) {
	s.watching.Wait()
	if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > ownExitTime {
		return
	}
	select {
	case <-ctx.Done():
		s.proc.endStart(ctx)
	case <-s.proc.exited:
	}
}

// takeStackFile reads the stacks of a worker that has finished its setup, and so writes them to its file.
func (p *process) takeStackFile() {
	for line := range strings.Lines(readStackFile(p.base.Dir)) {
		p.log.mainStack.take(clean(strings.TrimSuffix(line, "\n"), tailLineBytes))
	}
}

// lastLinesOfStart returns what a process printed last. If its start has taken too long, the lines end with the
// stack of its main thread.
func (p *process) lastLinesOfStart() []string {
	if report := p.log.mainStack.report(); len(report) > 0 {
		return report
	}
	return p.log.last()
}

// doing says what the worker was doing when the time of its start was up.
func (s *startup) doing() string {
	if what := doing(s.proc.lastLinesOfStart(), s.spec.Command.Sources); what != "" {
		return ": " + what
	}
	if err := s.proc.killError(); err != nil { // it was stopped
		return ": " + errdefs.Of(err).Message
	}
	if s.proc.isForkserver {
		return ": it was importing the adapter"
	}
	return ""
}

// doing reads the stacks that a worker printed, and returns in which step of its start the worker was,
// and where in the adapter's code. The result is empty if the stacks don't show that.
func doing(lines, sources []string) string {
	for _, thread := range slices.Backward(stacks.Parse(lines)) {
		stack := thread.Frames
		slices.Reverse(stack)
		step := stepOf(stack)
		if step == "" {
			continue
		}
		if i := slices.IndexFunc(stack, func(f errdefs.Frame) bool { return isAdapters(f, sources) }); i >= 0 {
			f := stack[i]
			return fmt.Sprintf("%s, at %s, line %d, in %s", step, f.File, f.Line, f.Function)
		}
		return step
	}
	return ""
}

// stepOf finds the step of the start by the SDK's function that does it.
func stepOf(stack []errdefs.Frame) string {
	for _, f := range stack {
		file := path.Base(path.Dir(f.File)) + "/" + path.Base(f.File)
		switch file + " " + f.Function {
		case "snakepit/_adapter.py setup":
			return "it was in the adapter's setup"
		case "snakepit/_adapter.py collect":
			return "it was making an instance of the adapter's class"
		case "snakepit/_adapter.py preload":
			return "it was in the adapter's @preload"
		case "snakepit/_target.py find":
			return "it was importing the adapter"
		}
	}
	return ""
}

// isAdapters reports whether a frame is in the adapter's own code. The sources of an installed module
// aren't known, so for such an adapter any code counts that is neither Python's nor the SDK's.
func isAdapters(f errdefs.Frame, sources []string) bool {
	installed := strings.Contains(f.File, "/site-packages/") || strings.Contains(f.File, "/dist-packages/")
	if len(sources) > 0 {
		return !installed && slices.ContainsFunc(sources, func(source string) bool {
			return f.File == source || strings.HasPrefix(f.File, source+string(filepath.Separator))
		})
	}
	standardLibrary := strings.Contains(f.File, "/lib/python") && !installed
	pythons := strings.HasPrefix(f.File, "<") || standardLibrary
	return !pythons && !f.IsSDK() && path.Base(path.Dir(f.File)) != "snakepit"
}
