package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) serveCommand() *cobra.Command {
	var f hostFlags
	cmd := p.command(&cobra.Command{
		Use:   "serve [FILE.py[:CLASS]|MODULE[:CLASS]|FILE.yaml] [--workers N] [--cluster-listen HOST:PORT] [--join ADDR[,ADDR]]",
		Short: "Run a host until it's told to stop",
		Long: `Run a host until SIGTERM or Ctrl-C. Name either a configuration file, which describes the pools, or
an adapter, which then runs in a single pool. You can also name them with -c and --adapter. When
every worker can take calls, the host prints one line on stdout:

  ready node=local pid=4711 socket=/run/snakepit/1f2e3d4c/api.sock workers=2

A node of a cluster adds node_id and cluster_address. If it has found no majority, it adds
quorum=no, and serves only calls without a session until there is one. With the knob http_listen,
the line ends with url, the address of the HTTP port. On a terminal it adds page, a link that signs
one browser in to the web page; snakepit page prints a new one.

A node of a cluster may start without any pool, and get its code from snakepit deploy. A host by
itself needs --set await_deploy=true for that.

  SIGTERM, Ctrl-C   finish the running calls, stop the workers; exit code 0
  either, again     stop the workers at once; exit code 1
  SIGHUP            with -c: read the configuration again, as snakepit reload --config does;
                    without -c, or when the terminal was closed: stop, as for SIGTERM
  SIGUSR2           let a new process take over, as snakepit upgrade does; exit code 0

If the host crashes, its workers wait for the time of the knob orphan_grace. A host that starts on
the same data directory within that time takes them over, with their memory and their running calls.
The log goes to stderr, and --set log_level=info shows more of it.`,
		Example: `  snakepit serve tools.py
  snakepit serve snakepit.yaml
  snakepit serve tools.py:Digits --workers 4 --data-dir /var/lib/snakepit
  snakepit serve tools.py --cluster-listen 10.0.0.2:7070 --join 10.0.0.1:7070 --join-token TOKEN --tls-dir certs`,
		Args:              oneSource,
		ValidArgsFunction: completeSource,
	}, func(ctx context.Context, args []string) error {
		if len(args) > 0 {
			if err := f.setSource(args[0]); err != nil {
				return err
			}
		}
		return p.serve(ctx, f)
	})
	p.addConfigFlag(cmd, &f.config)
	p.addAdapterFlags(cmd, &f.adapter, &f.workers)
	cmd.Flags().BoolVar(&f.watch, "watch", false, "replace the workers when the adapter's Python files change")
	cmd.Flags().BoolVar(&f.skipsSchedules, "skip-schedules", false, "neither run nor change the schedules that tools declare")
	addDebugFlag(cmd, &f.debug)
	f.cluster.add(cmd)
	return cmd
}

// addAdapterFlags adds the flags of commands that start a host.
func (p *program) addAdapterFlags(cmd *cobra.Command, adapter *string, workers *int) {
	p.addAdapterFlag(cmd, adapter)
	cmd.Flags().IntVar(workers, "workers", 0, "start `N` workers (default: the knob pool_size)")
	complete(cmd, "workers", cobra.NoFileCompletions)
}

func (p *program) addAdapterFlag(cmd *cobra.Command, adapter *string) {
	cmd.Flags().StringVar(adapter, "adapter", "", "code of the tools: `FILE.py[:CLASS]`, MODULE[:CLASS] or exec:COMMAND")
	complete(cmd, "adapter", cobra.FixedCompletions([]string{"py"}, cobra.ShellCompDirectiveFilterFileExt))
}

func (p *program) serve(ctx context.Context, f hostFlags) error {
	file, err := p.configFile(f.config)
	if err != nil {
		return err
	}
	f.config = file
	l, c, err := p.newLaunch(f)
	if err != nil {
		return err
	}
	lacksCode := len(c.Pools) == 0 && !awaitsDeploy(c)
	if lacksCode && f.config != "" {
		return output.Usagef("%s names no Python code to serve: write a line like `adapter: tools.py` there, or add --adapter tools.py", f.config)
	}
	if lacksCode {
		return output.Usagef("say which Python code to serve, as in `snakepit serve tools.py`: FILE.py, FILE.py:Class, MODULE, MODULE:Class, or a configuration's FILE.yaml. The flags --adapter and -c take them too%s", p.hereIs(f.config))
	}
	if p.opts.host != "" {
		return output.Usagef("serve can't take --host: it starts a host, and doesn't connect to one")
	}
	if l.DataDir, err = p.dataDirOf(c); err != nil {
		return err
	}
	reread := p.awaitHangup(f.config)
	l.Serve, l.RunsSchedules = true, f.dev == nil && !f.skipsSchedules
	l.Watch = f.watch
	l.Successor = successor
	l.BesideAdapter = true
	if l.Inherit, err = inheritedFiles(); err != nil {
		return err
	}
	if err := p.startDebugging(ctx, f.debug, &l, c); err != nil {
		return err
	}
	if f.dev != nil {
		f.dev(&l, c)
	}
	return p.runHost(ctx, l, c, reread)
}

// runHost starts the host, and returns when it has ended.
func (p *program) runHost(ctx context.Context, l backend.LaunchOptions, c *config.Config, reread <-chan os.Signal) error {
	m := p.serviceManager()
	life := m.newLife(startTime(c))
	life.waits = waitsToJoin(l.DataDir)
	defer life.stop()
	l.OnHandOver = m.handOver
	l.OnTakeOver = life.begin
	if l.Inherit == nil {
		life.begin()
	}
	h, err := p.launch(envbuilder.WithObserver(ctx, m.extendForBuilds(upgradeTime(c))), l)
	if err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled) {
		_, _ = fmt.Fprintln(p.stderr, "snakepit: stopped before it was ready")
		return nil
	}
	if err != nil {
		return err
	}
	life.started(h)
	s := serving{program: p, host: h, manager: m, config: c, isSuccessor: l.Inherit != nil}
	err = s.untilDone(ctx, reread)
	closeErr := h.Close()
	if err == nil {
		err = closeErr // a host that has ended by itself gives the same error twice
	}
	return err
}

// newLaunch returns the options with which a command starts a host of its own, and that host's
// configuration.
func (p *program) newLaunch(f hostFlags) (backend.LaunchOptions, *config.Config, error) {
	if f.workers < 0 {
		return backend.LaunchOptions{}, nil, output.Usagef("--workers %d: want a positive number", f.workers)
	}
	c, err := p.configuration(f.config, f)
	if err != nil {
		return backend.LaunchOptions{}, nil, err
	}
	p.warn(c)
	return backend.LaunchOptions{
		File: f.config, Environ: p.environ(), Adapter: f.adapter, Workers: f.workers,
		Set:    slices.Concat(p.opts.set, f.cluster.pairs()),
		Logger: p.logger(c.LogLevel), Version: version(), Progress: p.progressLines(),
	}, c, nil
}

// progressLines is stderr, unless a script reads JSON there.
func (p *program) progressLines() io.Writer {
	if p.json() {
		return io.Discard
	}
	return output.LogWriter{W: p.stderr}
}

// warn tells what is odd about a configuration, where the log doesn't.
func (p *program) warn(c *config.Config) {
	if c.LogLevel != "error" || p.json() {
		return
	}
	for _, w := range c.Warnings {
		_ = printWarning(p.stderr, viewFault(config.Fault(w))) // a failed write can't be reported
	}
}

// serving is a host that is ready.
type serving struct {
	*program

	host    backend.LocalHost
	manager notifier
	config  *config.Config // the configuration with which the host started

	isSuccessor bool
}

// untilDone says that the host is ready and drains it once ctx is done. If the host ends by itself,
// untilDone returns the host's error.
func (s serving) untilDone(ctx context.Context, reread <-chan os.Signal) error {
	st, err := s.host.Status(ctx)
	if err == nil {
		err = printReady(s.stdout, s.host, st, s.json())
	}
	// A launcher may have closed its pipe after the first process's line, and the last process has gone.
	if err != nil && ctx.Err() == nil && (!s.isSuccessor || st.PID == 0) {
		return err
	}
	s.manager.ready(st.PID)
	if s.onReady != nil {
		s.onReady(s.host)
	}
	err = s.await(ctx, reread)
	switch {
	case ctx.Err() != nil:
		return s.drain(ctx)
	case err == nil && s.host.Left():
		_, _ = fmt.Fprintln(s.stderr, "snakepit: this node has left its cluster")
		return nil
	case err == nil && s.host.Heir() == 0:
		return errdefs.New(errdefs.Internal, "the host has stopped unexpectedly")
	}
	return err
}

// await waits until the host has ended or ctx is done, and meanwhile upgrades it, or
// has it read its configuration again, when asked to.
func (s serving) await(ctx context.Context, reread <-chan os.Signal) error {
	waiting, done := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer done()
	wg.Go(func() {
		for {
			select {
			case <-s.upgrades:
				s.upgradeAfterSignal(waiting)
			case <-reread:
				s.manager.reloading(startTime(s.config))
				err := s.reloadAfterHangup(waiting, s.host)
				s.manager.reloaded(err)
			case <-waiting.Done():
				return
			}
		}
	})
	return s.host.Wait(ctx)
}

// upgradeAfterSignal lets another process take over. The new process says when it's ready.
func (s serving) upgradeAfterSignal(ctx context.Context) {
	s.manager.reloading(upgradeTime(s.config))
	if _, err := s.host.Upgrade(ctx); err != nil {
		const asText = false
		output.PrintError(s.stderr, err, asText)
		s.manager.reloaded(err)
	}
}

// drain lets the running calls end; the second signal cuts them off. A process that takes over
// ends too.
func (s serving) drain(ctx context.Context) error {
	s.manager.stopping(stopTime(s.config))
	if h, ok := s.host.(embeddedHost); ok {
		h.StopHeir()
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() {
		select {
		case <-s.force:
			cancel()
		case <-ctx.Done():
		}
	})
	err := s.host.Shutdown(ctx)
	if ctx.Err() != nil {
		return errdefs.New(errdefs.Cancelled, "a second signal stopped the workers at once")
	}
	return err
}

// readyLine is what `serve -o json` prints once the host is ready.
type readyLine struct {
	ClusterAddress *string `json:"cluster_address,omitempty" doc:"where other nodes reach it; only for a node of a cluster"`
	DataDir        string  `json:"data_dir" doc:"the data directory"`
	Event          string  `json:"event" doc:"ready"`
	Node           string  `json:"node" doc:"the host's name"`
	NodeID         string  `json:"node_id,omitempty" doc:"the node's id; only for a node of a cluster"`
	PID            int     `json:"pid" doc:"process id of the host"`
	Quorum         *bool   `json:"quorum,omitempty" doc:"false: a majority of the nodes is missing, and only calls without a session run; only for a node of a cluster"`
	Socket         string  `json:"socket" doc:"path of the socket for clients on this machine"`
	URL            string  `json:"url,omitempty" doc:"URL of the HTTP port; only with the knob http_listen"`
	Page           string  `json:"page,omitempty" doc:"a link that signs one browser in to the web page; only on a terminal, so scripts get one from snakepit page"`
	Workers        int     `json:"workers" doc:"workers that can take calls"`
}

func printReady(w io.Writer, h backend.LocalHost, st backend.Status, asJSON bool) error {
	workers := 0
	for _, pool := range st.Pools {
		workers += pool.Ready
	}
	id, address := h.Membership()
	url, page := urlOf(h), ""
	if output.IsTerminal(w) { // Any other output is a log, and its readers would become operators.
		page = pageOf(h)
	}
	if asJSON {
		line := readyLine{DataDir: st.DataDir, Event: "ready", Node: st.Node, PID: st.PID, Socket: h.Socket(), URL: url, Page: page, Workers: workers}
		if id != "" {
			quorum := h.Quorum()
			line.NodeID = id
			line.ClusterAddress = &address
			line.Quorum = &quorum
		}
		return output.JSONLine(w, line)
	}
	_, err := fmt.Fprintf(w, "ready node=%s pid=%d socket=%s workers=%d", output.Cell(st.Node), st.PID, output.Clean(h.Socket()), workers)
	if err == nil && id != "" {
		_, err = fmt.Fprintf(w, " node_id=%s cluster_address=%s", id, address)
	}
	if err == nil && !h.Quorum() {
		_, err = fmt.Fprint(w, " quorum=no")
	}
	if err == nil && url != "" {
		_, err = fmt.Fprint(w, " url=", url)
	}
	if err == nil && page != "" {
		_, err = fmt.Fprint(w, " page=", page)
	}
	if err == nil {
		_, err = fmt.Fprintln(w)
	}
	return err
}

// embeddedHost is what a real backend.LocalHost can do beyond that released interface.
type embeddedHost interface {
	StopHeir()
	URL() string
	PageURL() string
}

var _ embeddedHost = (*assembly.Host)(nil)

func urlOf(h backend.LocalHost) string {
	if listening, ok := h.(embeddedHost); ok {
		return listening.URL()
	}
	return ""
}

// pageOf makes a link that signs a browser in.
func pageOf(h backend.LocalHost) string {
	if listening, ok := h.(embeddedHost); ok {
		return listening.PageURL()
	}
	return ""
}
