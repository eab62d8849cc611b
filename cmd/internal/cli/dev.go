package cli

import (
	"context"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) devCommand() *cobra.Command {
	var debug string
	var noOpen bool
	cmd := p.command(&cobra.Command{
		Use:   "dev [FILE.py[:CLASS]|FILE.yaml]",
		Short: "Serve an adapter while you write it",
		Long: `Run a host as serve does, but with one worker, and replace that worker whenever you save a Python
file. If the new code can't start, the old worker keeps serving. Each call, its traceback and what
tools print go to stderr. On a desktop, a browser opens the web page, where you can try the tools.
Without a file, the command uses snakepit.yaml.`,
		Example:           `  snakepit dev tools.py`,
		Args:              oneSource,
		ValidArgsFunction: completeSource,
	}, func(ctx context.Context, args []string) error {
		f, err := p.sourceOrUsual(args)
		if err != nil {
			return err
		}
		f.watch = true
		f.debug = debug
		f.dev = p.develop
		if !noOpen {
			p.onReady = p.openPage
		}
		defer p.endPrinted()
		return p.serve(ctx, f)
	})
	addDebugFlag(cmd, &debug)
	cmd.Flags().BoolVar(&noOpen, "no-open", false, "don't open a browser")
	return cmd
}

func (p *program) develop(l *backend.LaunchOptions, c *config.Config) {
	if !sets(c, "http_listen") {
		l.Set = append(l.Set, "http_listen=0")
	}
	if !c.Multi && !sets(c, "pool_size") {
		l.Workers = 1
	}
	p.printed = p.toolOutput(l.Logger, sets(c, "log_level"))
	l.Output = p.printed
	if !sets(c, "log_level") {
		l.Logger = hclog.NewNullLogger() // the log would repeat the errors that OnReload and OnCall print
	}
	l.OnReload = func(pool string, err error) { p.printOutcome("reload of pool "+pool, err) }
	l.OnCall = func(at errdefs.Where, took time.Duration, err error) {
		p.printOutcome(fmt.Sprintf("%s (%s)", errdefs.Where{Session: at.Session, Tool: at.Tool}, output.Span(took.Seconds())), err)
	}
}

func (p *program) printOutcome(what string, err error) {
	mark, more := "✓", ""
	if err != nil {
		mark, more = "✗", output.ErrorText(p.stderr, err)
	}
	_, _ = fmt.Fprintf(p.stderr, "%s %s %s\n%s", time.Now().Format(time.TimeOnly), mark, output.Cell(what), more) // a failed write can't be reported
}

// openPage opens the host's web page in a browser, and leaves the browser running. The page's address
// has a sign-in code, which other users could read in a command line. So the browser gets a file in
// the data directory that redirects to the address.
func (p *program) openPage(h backend.LocalHost) {
	opener := p.getenv("BROWSER")
	switch {
	case opener != "" || !output.IsTerminal(p.stdout):
	case runtime.GOOS == "darwin":
		opener = "open"
	case p.getenv("DISPLAY") != "" || p.getenv("WAYLAND_DISPLAY") != "":
		opener = "xdg-open"
	}
	page := pageOf(h)
	st, err := h.Status(context.Background())
	if opener == "" || page == "" || err != nil {
		return
	}
	file := filepath.Join(st.DataDir, "open.html")
	redirect := `<meta http-equiv="refresh" content="0;url=` + html.EscapeString(page) + `=tools">`
	if err := os.WriteFile(file, []byte(redirect), 0o600); err != nil {
		return
	}
	_ = exec.Command(opener, file).Start() //nolint:gosec,noctx // the user's own; without it the ready line has the address
}
