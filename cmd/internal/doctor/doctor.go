package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/container"
	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/internal/safetext"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Status is the outcome of a check.
type Status string

// The outcomes.
const (
	OK      Status = "ok"
	Warning Status = "warning"
	Failed  Status = "failed"
)

// Finding is one line of the report.
type Finding struct {
	Check  string `json:"check" doc:"what was checked"`
	Pool   string `json:"pool,omitempty" doc:"the pool that was checked, if there are several"`
	Status Status `json:"status" doc:"ok, warning or failed"`
	Found  string `json:"found" doc:"what was found"`
	Hint   string `json:"hint,omitempty" doc:"what to do"`
}

// String formats the finding as a line of the report, with the hint in a second line.
func (f Finding) String() string {
	text := strings.TrimSpace(strings.TrimPrefix(f.Pool+": "+f.Found, ": ") + "\n" + f.Hint)
	mark := map[Status]string{OK: "✓", Warning: "!", Failed: "✗"}[f.Status]
	return fmt.Sprintf("%s %-15s %s\n", mark, f.Check, strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", 18)))
}

// Doctor checks one host.
type Doctor struct {
	assembly.Preflight

	DataDir   string
	NoAdapter bool // no adapter was named, and the pool's adapter is a placeholder
	Fix       bool
	Now       time.Time
	Hardware  func(context.Context) (hardware.Hardware, error)
	Progress  io.Writer
	Report    func(Finding)

	pool string // the pool that is being checked
}

// Run reports each finding as it's made. wrong is the error of a configuration that has no Preflight.
func (d Doctor) Run(ctx context.Context, wrong error) {
	if wrong != nil {
		d.failed("configuration", wrong, "`snakepit config check` says more")
		return
	}
	d.sockets()
	running := d.dataDirectory()
	d.disk()
	d.limits()
	d.container(container.FindMemory(os.DirFS("/")).Limit())
	d.sharedMemory()
	d.clock()
	d.gpus(ctx)
	d.ports(ctx, running)
	d.certificates()
	d.peers(ctx)
	d.telemetry()
	for _, p := range d.Pools {
		if d.Config.Multi {
			d.pool = p.Name
		}
		d.checkPool(ctx, p)
	}
}

func (d Doctor) okf(check, format string, args ...any) {
	d.report(OK, check, fmt.Sprintf(format, args...), "")
}

func (d Doctor) report(status Status, check, found, hint string) {
	d.Report(Finding{Check: check, Pool: d.pool, Status: status, Found: safetext.HideCredentials(found), Hint: safetext.HideCredentials(hint)})
}

// failed reports an error. It uses hint unless the error has a hint of its own.
func (d Doctor) failed(check string, err error, hint string) {
	e := &errdefs.Error{Message: err.Error()}
	errors.As(err, &e)
	d.report(Failed, check, e.Message, cmp.Or(e.Hint, hint))
}
