package doctor

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/environment"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/python"
)

const (
	probeTimeout = time.Minute
	// slowStart is the time from which on forking workers is worth it.
	slowStart = 5 * time.Second
)

func (d Doctor) checkPool(ctx context.Context, p assembly.PoolPreflight) {
	env, ok := d.python(ctx, p.Environment)
	if !ok {
		return
	}
	began := time.Now()
	worker, err := p.Try(ctx, env)
	if err != nil {
		d.failed(failedPart(err), err, "`snakepit tools` with the adapter shows its traceback")
		return
	}
	d.sdk(worker)
	if p.Environment.Python != "" {
		d.timeZones(ctx, worker.Executable)
	}
	if d.NoAdapter {
		return
	}
	took := time.Since(began).Round(10 * time.Millisecond)
	found := fmt.Sprintf("%s is imported and set up in %s", worker.Adapter, took)
	if took > slowStart && p.Settings.Start != "fork" {
		d.report(Warning, "adapter", found, "with start=fork that is done once for all workers")
	} else {
		d.okf("adapter", "%s", found)
	}
	d.sandbox(ctx, p.Settings, worker)
	d.forking(p.Settings, worker)
	d.slots(p.Settings, worker)
	d.profile(p.Settings, took)
	d.schemas(worker.Tools)
	d.hints(worker.Tools)
}

// sdk warns of a Python SDK of another version, since the SDK decides which fields of a result a caller gets.
func (d Doctor) sdk(worker driver.Description) {
	if strings.HasPrefix(worker.Runtime, "cpython") && worker.SDK != python.Version() {
		found := fmt.Sprintf("the workers get the SDK %s and follow its rules, and this program has %s", worker.SDK, python.Version())
		d.report(Warning, "sdk", found, "run `snakepit install-sdk` for the pool's Python, or make its pack again, and then `snakepit reload`")
		return
	}
	d.okf("sdk", "%s on %s speaks this program's protocol", worker.SDK, worker.Runtime)
}

func failedPart(err error) string {
	if e := errdefs.Of(err); e.Reason == errdefs.VersionMismatch || strings.Contains(e.Hint, "install-sdk") {
		return "sdk"
	}
	return "adapter"
}

func probe(ctx context.Context, python, code string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, python, "-c", code) //nolint:gosec // the operator names it
	cmd.Env = append(cmd.Environ(), "PYTHONSAFEPATH=1")
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	return strings.TrimSpace(string(out)), err
}

// python checks interpreter and environment, and reports whether a worker can be tried.
func (d Doctor) python(ctx context.Context, spec environment.Spec) (env environment.Environment, ok bool) {
	if spec.Python == "" {
		return env, true
	}
	version, err := probe(ctx, spec.Python, versionProbe)
	if err != nil {
		d.report(Failed, "interpreter", strings.TrimSpace(spec.Python+" is no Python 3.11 or newer "+version), "name one with the knob python")
		return env, false
	}
	d.pythonVersion(version, spec.Python)
	env, err = spec.Find(ctx)
	if env.Missing && d.Fix {
		env, err = spec.Ensure(ctx, d.Progress)
	}
	switch {
	case err != nil:
		d.failed("environment", err, "`snakepit manual environments` describes its sources")
	case env.Missing && spec.Script != "":
		d.report(Failed, "environment", "it isn't built yet, so a start needs the package index, or runs without the packages if the script has no lock", "run `snakepit setup`, or this with --fix")
	case env.Missing:
		d.report(Failed, "environment", "it isn't built yet, so a start needs the package index", "run `snakepit setup`, or this with --fix")
	case env.Warning != "":
		d.report(Warning, "environment", env.Warning, "`snakepit manual environments` describes its sources")
	case env.Dir == "":
		d.okf("environment", "that of the interpreter")
	case env.Lock == "":
		d.report(Warning, "environment", env.Dir+" isn't locked", "`snakepit setup` writes its versions to a file")
	default:
		d.okf("environment", "%s has the versions of %s", env.Dir, env.Lock)
	}
	return env, err == nil && !env.Missing
}

func (d Doctor) timeZones(ctx context.Context, python string) {
	if _, err := probe(ctx, python, "import zoneinfo;zoneinfo.ZoneInfo('Europe/Paris')"); err != nil {
		d.report(Warning, "time zones", "Python knows none by name", "install tzdata, of the system or with pip")
		return
	}
	d.okf("time zones", "Python knows them")
}

func (d Doctor) schemas(tools []driver.Tool) {
	const most = 8
	var unchecked []string
	for _, t := range tools {
		if strings.HasPrefix(commentOf(t), uncallablePrefix) {
			continue // its parameter has a hint, for which there is no schema
		}
		properties, _ := jsontool.Input(t)["properties"].(jsontool.Schema)
		for name, p := range properties {
			s, _ := p.(jsontool.Schema)
			delete(s, "default")
			delete(s, "description")
			if len(s) == 0 {
				unchecked = append(unchecked, t.Name+"("+name+")")
			}
		}
	}
	slices.Sort(unchecked)
	if len(unchecked) > 0 {
		d.report(Warning, "schemas", fmt.Sprintf("%d parameters take anything: %s", len(unchecked), strings.Join(unchecked[:min(len(unchecked), most)], ", ")), "give them type hints")
		return
	}
	d.okf("schemas", "each parameter of %d tools has a type", len(tools))
}
