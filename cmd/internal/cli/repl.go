package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"iter"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/cmd/internal/repl"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// replCloseTime is how long the command waits for the end of its own session on a running host.
const replCloseTime = 5 * time.Second

func (p *program) replCommand() *cobra.Command {
	f := callFlags{stream: true}
	cmd := p.command(&cobra.Command{
		Use:   "repl [FILE.yaml]",
		Short: "Run Python in the sandbox of builtin:interpreter",
		Long: `Read Python from the terminal or from stdin, and run each statement as a cell of builtin:interpreter. A new host
starts for that, with the configuration in FILE if you name one. Without a file, each of --host, --data-dir, --instance,
--pool and --session means the running host instead. Pictures are saved as files. With -o json, each cell's result is
printed as one line. snakepit manual interpreter has more.`,
		Example: `  snakepit repl --set packages=pandas,matplotlib
  snakepit repl --pool py --session ann
  echo 'sum(range(10))' | snakepit repl`,
		Args:              oneSource,
		ValidArgsFunction: completeSource,
	}, func(ctx context.Context, args []string) error {
		if len(args) > 0 {
			if err := f.setSource(args[0]); err != nil {
				return err
			}
		}
		if cmp.Or(f.adapter, f.config, f.pool, f.session, p.namesAddress(), p.opts.dataDir, p.opts.instance) == "" {
			f.adapter = interpreter.Adapter
		}
		return p.call(ctx, f, "run", nil, p.replOn)
	})
	flags := cmd.Flags()
	p.addConfigFlag(cmd, &f.config)
	flags.StringVar(&f.pool, "pool", "", "run the cells in pool `P` (default: the pool that has the tool run)")
	flags.StringVar(&f.session, "session", "", "run the cells in session `S`, which stays open (default: a new one, which ends with the command)")
	flags.Var(&seconds{&f.timeout}, "timeout", "stop a cell after `TIME` (default: the knob stream_timeout)")
	flags.Var(&pathFlag{&f.save, p.file}, "save", "write pictures into the folder `PATH` (default: the current one)")
	addHostToolFlag(cmd, &f.hostTools)
	complete(cmd, "pool", p.completePool)
	for _, name := range []string{"session", "timeout"} {
		complete(cmd, name, cobra.NoFileCompletions)
	}
	return cmd
}

func (p *program) replOn(ctx context.Context, h backend.Host, f callFlags, tool string, _ []string) error {
	session := f.session
	if session == "" {
		session = "repl-" + rand.Text()
		defer func() {
			closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), replCloseTime)
			defer cancel()
			_ = h.TerminateSession(closing, session) // If this fails, the session goes to sleep.
		}()
	}
	r := repl.REPL{In: p.stdin, Out: p.stdout, Err: p.stderr, Save: f.save, JSON: p.json()}
	r.Cell = func(ctx context.Context, code string) iter.Seq2[[]byte, error] {
		args := map[string]any{"code": code, "console": true}
		return h.Stream(ctx, backend.Invocation{Tool: tool, Pool: f.pool, Session: session, Args: args, Timeout: f.timeout})
	}
	err := r.Run(ctx)
	if errdefs.ReasonOf(err) == errdefs.ToolNotFound {
		return withHintOf(err, "repl needs a pool whose adapter is "+interpreter.Adapter)
	}
	return err
}
