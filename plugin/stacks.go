package plugin

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/stacks"
	"github.com/snakepit-go/snakepit/plugin/lane"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// stackFile is in a worker's folder. The worker appends its stacks to it at a signal.
	stackFile    = "stacks"
	maxStackFile = 4 << 20
	// answerTime is how long an operator's question waits for the interpreter's lock.
	answerTime = time.Second
)

func makeStackFile(dir string) {
	_ = os.WriteFile(filepath.Join(dir, stackFile), nil, 0o600) // without it the worker says that it has no stacks
}

// Stacks implements driver.Worker. It asks over the lane first and by the signal only then, because
// faulthandler reads other threads' frames without a lock, which is safe only while they stand still.
func (w *worker) Stacks(ctx context.Context, sample time.Duration) ([]driver.Stack, error) {
	if !w.hasStacks {
		return nil, errdefs.New(errdefs.Unimplemented, "the worker's stacks aren't available: they need Linux, and a Python SDK as new as the host")
	}
	asking, cancel := context.WithTimeout(ctx, sample+answerTime)
	defer cancel()
	all, err := w.askStacks(asking, "", sample)
	laneIsSilent := err != nil && asking.Err() != nil && ctx.Err() == nil
	if !laneIsSilent {
		return all, err
	}
	dumping, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	all = w.dumpStacks(dumping)
	if len(all) == 0 {
		return nil, errdefs.New(errdefs.WorkerHung, "the worker answers neither a request nor a signal: its process is stopped, or waits in the kernel")
	}
	for i := range all {
		all[i].Time = sample
	}
	return all, nil
}

// askStacks asks over the lane for the stack of a call, or for all stacks if call is empty.
func (w *worker) askStacks(ctx context.Context, call string, sample time.Duration) ([]driver.Stack, error) {
	payload, err := proto.Marshal(&snakepitv1.StacksRequest{SampleUs: errdefs.Microseconds(sample)})
	if err != nil {
		return nil, err
	}
	// A stream is never compact, so it doesn't wait behind the worker's calls.
	c, err := w.lane.Open(ctx, lane.Request{ID: call, Tool: driver.Stacks, Payload: payload, Stream: true})
	if err != nil {
		return nil, err
	}
	defer c.Cancel(nil)
	m, err := c.Recv(ctx)
	if err != nil {
		return nil, err
	}
	var r snakepitv1.StacksResponse
	if err := proto.Unmarshal(m.Payload, &r); err != nil {
		return nil, errdefs.Wrap(errdefs.Protocol, err, "the worker's stacks can't be decoded")
	}
	return stacks.FromWire(&r), nil
}

// dumpStacks asks by the signal, and returns what the file has once it's complete or ctx ends.
func (w *worker) dumpStacks(ctx context.Context) []driver.Stack {
	select {
	case w.dumping <- struct{}{}:
		defer func() { <-w.dumping }()
	case <-ctx.Done():
		return nil
	}
	makeStackFile(w.dir)
	if !w.hasStacks || w.Frozen() || !askForStack(w.desc.Process) {
		return nil
	}
	look := time.NewTicker(time.Millisecond)
	defer look.Stop()
	for {
		<-look.C
		// The main thread comes last, so the file is complete when it ends with that thread's outermost
		// frame.
		text := readStackFile(w.dir)
		complete := strings.HasSuffix(text, `"<string>", line 1 in <module>`+"\n") || strings.HasSuffix(text, " in _run_module_as_main\n")
		if complete || ctx.Err() != nil {
			return stacks.Parse(strings.Split(text, "\n"))
		}
	}
}

func readStackFile(dir string) string {
	f, err := os.Open(filepath.Join(dir, stackFile))
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()                       // only read
	text, _ := io.ReadAll(io.LimitReader(f, maxStackFile)) // a part is better than nothing
	return strings.ToValidUTF8(string(text), "?")
}

// finalStacks returns the stacks that the process has written at os._exit or at a fatal signal.
func (w *worker) finalStacks() []driver.Stack {
	if _, text, exited := strings.Cut(readStackFile(w.dir), "os._exit\n"); exited {
		return stacks.Parse(strings.Split(text, "\n"))
	}
	report, _ := w.fatalError()
	return stacks.Parse(report)
}

// fatalError returns the report of a fatal error in the worker's log, and the lines before it. It
// returns nothing unless the worker died of a signal other than SIGKILL, since a child may have printed
// the report.
func (w *worker) fatalError() (report, before []string) {
	if !isClosed(w.proc.exited) || w.proc.exit.Signal == "" || w.proc.exit.Signal == "SIGKILL" {
		return nil, nil
	}
	return w.proc.log.fatalError()
}
