//go:build unix

package doctor_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/cmd/internal/doctor"
	"github.com/snakepit-go/snakepit/internal/environment"
)

func TestWorkerIsTriedAndParametersWithoutATypeAreNamed(t *testing.T) {
	t.Parallel()
	all := run(t, examine(t, "typed"), nil)
	all.want(t, "sdk", doctor.OK, "protocol")
	all.want(t, "schemas", doctor.OK, "1 tools")
	all.wantNone(t, "interpreter")
	// A slow start is a warning, so the status depends on the machine.
	if got := all["adapter"]; len(got) != 1 || got[0].Status == doctor.Failed || got[0].Pool != "" {
		t.Errorf("got %q", got)
	}
	run(t, examine(t, "untyped"), nil).want(t, "schemas", doctor.Warning, "1 parameters take anything: add(b)")
}

func TestPoolThatDoesNotStartIsNamedAndTheNextIsStillTried(t *testing.T) {
	t.Parallel()
	d := examine(t, "broken")
	d.Pools = append(d.Pools, examine(t, "typed").Pools...)
	d.Config.Multi, d.Pools[0].Name, d.Pools[1].Name = true, "first", "second"
	got := run(t, d, nil)["adapter"]
	if len(got) != 2 || got[0].Pool != "first" || got[0].Status != doctor.Failed || got[1].Pool != "second" || got[1].Status == doctor.Failed {
		t.Errorf("got %q", got)
	}
}

func TestPoolThatOnlyStandsInHasNoFindingsOfAnAdapter(t *testing.T) {
	t.Parallel()
	d := examine(t, "untyped")
	d.NoAdapter = true
	all := run(t, d, nil)
	all.want(t, "sdk", doctor.OK, "")
	all.wantNone(t, "adapter")
	all.wantNone(t, "schemas")
}

// withPython makes a doctor whose pool has packages, and testdata/python with these files as its interpreter.
func withPython(t *testing.T, files map[string]string) doctor.Doctor {
	t.Helper()
	dir := t.TempDir()
	script, err := filepath.Abs(filepath.Join("testdata", "python"))
	if err == nil {
		err = os.Symlink(script, filepath.Join(dir, "python"))
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		writeFile(t, dir, name, text)
	}
	d := examine(t, "broken")
	d.Pools[0].Environment = environment.Spec{Python: filepath.Join(dir, "python"), Packages: []string{"numpy"}}
	return d
}

func TestOldPythonEndsTheChecksOfItsPool(t *testing.T) {
	t.Parallel()
	all := run(t, withPython(t, map[string]string{"old": ""}), nil)
	all.want(t, "interpreter", doctor.Failed, "is no Python 3.11 or newer 3.9.1")
	all.wantNone(t, "environment")
	all.wantNone(t, "adapter")
}

func TestUntestedPythonIsAWarning(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"3.16.0a1", "4.0.0", "3.14.2t"} {
		all := run(t, withPython(t, map[string]string{"version": version, "found": `{"missing": true}`}), nil)
		all.want(t, "interpreter", doctor.Warning, "is untested")
		all.want(t, "environment", doctor.Failed, "snakepit setup")
	}
	all := run(t, withPython(t, map[string]string{"version": "3.15.1", "found": `{"missing": true}`}), nil)
	all.want(t, "interpreter", doctor.OK, "Python 3.15.1")
}

func TestOnlyFixBuildsAMissingEnvironment(t *testing.T) {
	t.Parallel()
	d := withPython(t, map[string]string{"found": `{"missing": true}`, "built": `{"dir": "env", "lock": "the.lock"}`})
	all := run(t, d, nil)
	all.want(t, "interpreter", doctor.OK, "Python 3.12.0")
	all.want(t, "environment", doctor.Failed, "snakepit setup")
	all.wantNone(t, "adapter")
	d.Fix = true
	run(t, d, nil).want(t, "environment", doctor.OK, "the.lock")
}

func TestEnvironmentWithoutALockIsAWarningAndOneWithAnErrorFails(t *testing.T) {
	t.Parallel()
	run(t, withPython(t, map[string]string{"found": `{"dir": "env"}`}), nil).want(t, "environment", doctor.Warning, "isn't locked")
	run(t, withPython(t, map[string]string{"found": `{"error": "a wrong lock"}`}), nil).want(t, "environment", doctor.Failed, "a wrong lock")
}

func TestWorkerThatIsNotForkedIsAWarning(t *testing.T) {
	t.Parallel()
	run(t, examine(t, "typed", "start=fork"), nil).want(t, "fork", doctor.Warning, "executed instead")
	run(t, examine(t, "typed"), nil).wantNone(t, "fork")
}
