package assembly

import (
	"context"
	"net"
	"strconv"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/config"
)

// atBreakpoint is how long a call may take under a debugger, unless the program has chosen its timeout.
const atBreakpoint = "24h"

// withTimeForBreakpoints lifts the default deadlines of calls. A timeout that any source sets stays, also
// that of a timeout_profile.
func withTimeForBreakpoints(src config.Sources) config.Sources {
	loaded, err := config.Load(src)
	if err != nil {
		return src // the caller's own Load reports it
	}
	if !loaded.Origin("timeout_profile").IsDefault() {
		return src
	}
	if !choosesCallTimeout(loaded) {
		src.Flags = append(src.Flags, config.Flag{Name: "Debugger", Pair: "call_timeout=" + atBreakpoint})
	}
	if loaded.Origin("stream_timeout").IsDefault() {
		src.Flags = append(src.Flags, config.Flag{Name: "Debugger", Pair: "stream_timeout=" + atBreakpoint})
	}
	return src
}

// warnOfDebugger says why an editor may not reach the worker that runs a call. It's called before any worker starts.
func warnOfDebugger(ctx context.Context, cfg Config, set *settings, logger hclog.Logger) {
	if port, err := strconv.ParseUint(cfg.Debugger, 10, 16); err != nil || port == 0 {
		return // there is none, or it's a terminal
	}
	if set.hasSeveralWorkers() {
		cfg.notify(logger, "an editor attaches to one worker, so its breakpoints miss the calls on the others: run one pool with one worker while you debug")
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort("127.0.0.1", cfg.Debugger))
	if err != nil {
		cfg.notify(logger, "the debugger's port is taken, so a worker listens there only once it's free: "+err.Error())
		return
	}
	_ = listener.Close() // it has had no connection
}

func (s *settings) hasSeveralWorkers() bool {
	if len(s.pools) != 1 {
		return len(s.pools) > 1
	}
	p := s.pools[0]
	return p.Size+p.Spares > 1 || p.Scale.Max > 1 || p.Settings.PerSession
}
