package upgrade

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestUpgradeWaitsNoLongerThanItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		ctx, cancel := context.WithCancel(t.Context())
		defer time.AfterFunc(time.Second, cancel).Stop()
		began := time.Now()
		err := (&Successor{control: ours}).awaitPrepared(ctx)
		if took := time.Since(began); errdefs.ReasonOf(err) != errdefs.StartFailed || took != time.Second {
			t.Errorf("after %s: %v", took, err)
		}
		if err := errors.Join(ours.Close(), theirs.Close()); err != nil {
			t.Error(err)
		}
	})
}

// awaitScript runs awaitPrepared against a successor that script plays, in a bubble. It returns the
// beginnings and ends of builds that were observed.
func awaitScript(t *testing.T, script func(send func(line string))) (observed []string, took time.Duration, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		var successor sync.WaitGroup
		successor.Go(func() { script(func(line string) { _, _ = io.WriteString(theirs, line) }) })
		ctx := envbuilder.WithObserver(t.Context(), func(pool string) func() {
			observed = append(observed, pool)
			return func() { observed = append(observed, "ended") }
		})
		began := time.Now()
		err = (&Successor{control: ours}).awaitPrepared(ctx)
		took = time.Since(began)
		_ = ours.Close()
		successor.Wait()
	})
	return observed, took, err
}

func TestUpgradeWaitsAsLongAsTheSuccessorBuilds(t *testing.T) {
	t.Parallel()
	observed, took, err := awaitScript(t, func(send func(string)) {
		for _, pool := range []string{"ml", "web"} {
			stop := envbuilder.Repeat(buildingEvery, func() { send(buildingPrefix + pool + "\n") })
			<-time.After(10 * time.Minute) // in the bubble of awaitScript
			stop()
			send(builtLine)
		}
		send(preparedLine)
	})
	if err != nil || took != 20*time.Minute || !slices.Equal(observed, []string{"ml", "ended", "web", "ended"}) {
		t.Errorf("after %s: %v, %q", took, err, observed)
	}
}

func TestASuccessorMustKnowTheRulesOfTheRegistry(t *testing.T) {
	t.Parallel()
	for lines, knows := range map[string]uint32{
		preparedLine:                      0,
		preparedLine + "rules 7\n":        7,
		preparedForPortLine + "rules 7\n": 7,
		preparedLine + "rules 7\nlater\n": 7,
		preparedLine + "rules seven\n":    0,
	} {
		ours, theirs := net.Pipe()
		var successor sync.WaitGroup
		successor.Go(func() { _, _ = io.WriteString(theirs, lines) })
		s := &Successor{control: ours}
		if err := errors.Join(s.awaitPrepared(t.Context()), s.CheckRules(knows), ours.Close()); err != nil {
			t.Errorf("%q: %v", lines, err)
		}
		if err := s.CheckRules(knows + 1); errdefs.ReasonOf(err) != errdefs.VersionMismatch {
			t.Errorf("%q, under newer rules: %v", lines, err)
		}
		successor.Wait()
	}
}

func TestASuccessorLacksAPoolOnlyIfItHasStatedItsOwn(t *testing.T) {
	t.Parallel()
	many := "pools" + strings.Repeat(" a", 30_000)
	for lines, lacks := range map[string]bool{
		"": false, "pools a b\n": false, "pools a": false, "pools a\n": true, "pools\n": true, many + "\n": true, many + " b\n": false,
	} {
		ours, theirs := net.Pipe()
		var successor sync.WaitGroup
		successor.Go(func() {
			_, _ = io.WriteString(theirs, preparedLine+"rules 7\n"+lines)
			_ = theirs.Close()
		})
		s := &Successor{control: ours}
		if err := errors.Join(s.awaitPrepared(t.Context()), ours.Close()); err != nil || s.Lacks("b") != lacks {
			t.Errorf("%.40q: lacks %v, %v", lines, s.Lacks("b"), err)
		}
		successor.Wait()
	}
}

func TestASilentSuccessorIsGivenUpBeforeDuringAndAfterABuild(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]string{
		"":                     "i/o timeout",
		"building ml\n":        "while it built the environment of pool ml",
		"building ml\nbuilt\n": "i/o timeout",
	} {
		observed, took, err := awaitScript(t, func(send func(string)) { send(lines) })
		if err == nil || !strings.Contains(err.Error(), want) || took != prepareTimeout || len(observed)%2 != 0 {
			t.Errorf("%q: after %s: %v, %q", lines, took, err, observed)
		}
	}
}

func TestASuccessorsLineIsBounded(t *testing.T) {
	t.Parallel()
	observed, took, err := awaitScript(t, func(send func(string)) { send(buildingPrefix + strings.Repeat("x", 1<<20)) })
	if errdefs.ReasonOf(err) != errdefs.StartFailed || took != 0 || len(observed) != 0 {
		t.Errorf("after %s: %v, %q", took, err, observed)
	}
}
