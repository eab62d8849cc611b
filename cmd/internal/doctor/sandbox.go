package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sandbox"
)

// sandboxTrial is what the SDK's self-test prints: the forbidden actions, by their outcome.
type sandboxTrial struct {
	Refused []string `json:"refused"`
	Allowed []string `json:"allowed"`
	Untried []string `json:"untried"` // this system refuses them without a sandbox too
}

// sandbox has the SDK try the forbidden actions at the level that the pool's worker has got.
func (d Doctor) sandbox(ctx context.Context, s config.Settings, worker driver.Description) {
	if worker.Sandbox == "" {
		return
	}
	namespaces, supervised := "off", "False"
	if worker.Sandbox == sandbox.Namespaces {
		namespaces = sandbox.Required
	}
	if s.Adapter == "builtin:interpreter" {
		supervised = "True"
	}
	code := fmt.Sprintf("from snakepit._sandbox.selftest import trial;trial.report(%q,supervised=%s)", namespaces, supervised)
	out, err := probe(ctx, worker.Executable, code)
	var trial sandboxTrial
	if err == nil {
		err = json.Unmarshal([]byte(out), &trial)
	}
	if err != nil {
		d.report(Failed, "sandbox", "the forbidden actions can't be tried: "+withStderr(err), "run no untrusted code here until they can")
		return
	}
	d.reportTrial(trial, worker.Sandbox, s.SandboxNamespaces)
}

func (d Doctor) reportTrial(trial sandboxTrial, level, wanted string) {
	found := fmt.Sprintf("at the level %s, all %d forbidden actions fail", level, len(trial.Refused)+len(trial.Untried))
	if len(trial.Untried) > 0 {
		found += fmt.Sprintf("; %d of them fail here without a sandbox too", len(trial.Untried))
	}
	switch {
	case len(trial.Allowed) > 0:
		d.report(Failed, "sandbox", "confined code can "+strings.Join(trial.Allowed, "; "), "run no untrusted code here, and report this as a bug")
	case level == sandbox.Landlock && wanted == "auto":
		d.report(Warning, "sandbox", found+", but this system gives it no namespaces",
			"`snakepit manual security` says what they add; sandbox.namespaces=off accepts that, and required says why they are missing")
	default:
		d.okf("sandbox", "%s", found)
	}
}

func withStderr(err error) string {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err.Error()
	}
	return fmt.Sprintf("%v\n%s", err, strings.TrimSpace(string(exit.Stderr)))
}
